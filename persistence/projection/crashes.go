package projection

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/internal/local/outbox"
)

// This file keeps an event from crashing one host after another; see package crashloop.

// errBlamedBatch makes a projection read a batch again, event by event.
var errBlamedBatch = errors.New("some events of the batch were in progress when a host crashed")

// isGuarded reports whether the next batch has to pass the guard. AtMostOnce repeats no event. The
// projection of a courier runs no code of the program, and its delay would hold up all receivers.
func (p *projection) isGuarded() bool {
	return p.guard.Active() && !p.claimed.atMostOnce && p.cfg.Filter.Tag != outbox.Tag
}

// isReplaying reports whether the next events may have been attempted before, here or by a former instance.
func (p *projection) isReplaying(now time.Time) bool {
	if p.failures.count > 0 || p.failures.singles > 0 {
		return true
	}
	return !p.caughtUp && (p.firstHandled.IsZero() || now.Sub(p.firstHandled) < crashloop.ReplayFor)
}

// announce waits until the other members know that this node handles a batch. The attempt may be
// nil. An error means that the batch must not be handled now; see [projection.postponed].
func (r reader) announce(ctx context.Context, b batch, repeated bool) (*crashloop.Attempt, error) {
	guard, name := crashloop.Of(r.sys), "projection "+r.cfg.Name
	item, n := guard.Split(crashloop.Batch{
		Source: name, Title: name, Len: len(b.events),
		Position: func(i int) crashloop.Position {
			return crashloop.Position{Major: b.events[i].Offset.Commit, Minor: b.events[i].Offset.Index}
		},
		Name: func(i int) string { return fmt.Sprintf("event %d of %s", b.events[i].Seq, b.events[i].PersistenceID) },
	})
	delay := guard.Check(item)
	switch {
	case b.stored > 1 && (n < len(b.events) || delay != nil):
		return nil, errBlamedBatch
	case delay != nil:
		return nil, delay
	}
	announced := guard.Begin(item, repeated)
	if announced != nil {
		_ = r.sys.Wait(ctx, announced.Announced()) // a cancelled task can't enter the target anyway
	}
	return announced, nil
}

// postponed handles an error of [reader.announce], and reports whether err is one. A delay doesn't
// count towards SkipAfter or StopAfter, because the event may be harmless.
func (p *projection) postponed(ctx *actor.Context, b batch, err error) bool {
	if errors.Is(err, errBlamedBatch) {
		p.failures.singles, p.mayHaveEvents = b.stored, true
		return true
	}
	delay, ok := errors.AsType[*crashloop.Delay](err)
	if !ok {
		return false
	}
	p.failures.text, p.since, p.unsure, p.mayHaveEvents = delay.Error(), b.first, false, true
	// An operator can skip the event only if it was blamed alone. The first event of a batch is probably harmless.
	if delay.Blamed.First == delay.Blamed.Last {
		p.failures.event = &attempt{batch: b, err: delay}
	}
	if len(p.changes) == 0 { // an operator's command doesn't wait
		ctx.AfterKey(pauseTimer, max(0, delay.Until.Sub(ctx.Now())), checkJournal{})
	}
	return true
}
