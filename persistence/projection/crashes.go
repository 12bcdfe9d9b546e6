package projection

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/internal/failure/crashloop"
)

// This file keeps an event from crashing one host after another; see package crashloop.

// errBlamedBatch reports that a batch contains events that are suspected of crashing a node. The
// projection then reads the batch again, one event at a time.
var errBlamedBatch = errors.New("some events of the batch were in progress when a host crashed")

// isGuarded reports whether the next batch must be checked by the crash-loop guard. Two kinds of
// projection are exempt. AtMostOnce never repeats an event, so it can't cause a loop. A courier's
// projection runs no application code, and delaying it would delay the durable messages of all
// receivers.
func (p *projection) isGuarded() bool {
	return p.guard.Active() && !p.claimed.atMostOnce && p.cfg.Filter.Tag != outbox.Tag
}

// isReplaying reports whether the next events may have been attempted before, here or by a former
// instance.
func (p *projection) isReplaying(now time.Time) bool {
	if p.failures.count > 0 || p.failures.singles > 0 {
		return true
	}
	return !p.caughtUp && (p.firstHandled.IsZero() || now.Sub(p.firstHandled) < crashloop.ReplayFor)
}

// announce tells the other cluster members that this node is about to handle b, so that they can
// blame the batch if the node crashes, and waits until they know. repeated indicates that the
// events may have been attempted before. The returned attempt may be nil. After an error, the batch
// must not be handled now; see [projection.postponed].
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
		_ = r.sys.Wait(ctx, announced.Announced()) // a cancelled task can't call the target anyway
	}
	return announced, nil
}

// postponed reports whether err is an error of [reader.announce], which holds back batches that are
// suspected of crashing nodes. If so, it arranges for b to be retried, later or one event at a
// time. The delay doesn't count towards SkipAfter or StopAfter, because the event may be harmless.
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
	// An operator can skip the event only if it was blamed alone. The first event of a batch is
	// probably harmless.
	if delay.Blamed.First == delay.Blamed.Last {
		p.failures.event = &attempt{batch: b, err: delay}
	}
	if len(p.changes) == 0 { // an operator's command doesn't wait
		ctx.AfterKey(pauseTimer, max(0, delay.Until.Sub(ctx.Now())), checkJournal{})
	}
	return true
}
