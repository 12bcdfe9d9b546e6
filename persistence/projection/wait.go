package projection

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/storage/journals"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/pageread"
)

// waiter is a WaitFor or CatchUp request that is answered when the projection reaches the offset
// at.
type waiter struct {
	at persistence.Offset
	*search
}

// search is a pending WaitFor or CatchUp request. It becomes a [waiter] once the offset that it
// waits for has been looked up.
type search struct {
	event *persistence.Position // event that a WaitFor waits for; nil for CatchUp
	who   actor.PID
	until time.Time // deadline of the caller's ask; zero if unknown
	tries int
}

const (
	// maxWaiters is the maximum number of pending WaitFor and CatchUp requests of one projection.
	maxWaiters = 10_000
	// maxSearches is the maximum number of attempts to look up an awaited event that is stored but
	// not yet visible to the journal's readers.
	maxSearches = 240
)

var errNotYet = fmt.Errorf("%w: the journal doesn't yield it yet", persistence.ErrUnavailable)

// wait registers a WaitFor request for event, or a CatchUp request if event is nil. The sender is
// answered once the projection has got that far.
func (p *projection) wait(ctx *actor.Context, event *persistence.Position) {
	access.Turn(ctx).Release() // a wait has no effect, so it is always safe to retry
	s := &search{event: event, who: ctx.Sender()}
	s.until, _ = ctx.Deadline()
	now := ctx.Now()
	p.waiting = slices.DeleteFunc(p.waiting, func(w waiter) bool { return !w.until.IsZero() && w.until.Before(now) })
	if others := len(p.waiting) + len(p.searching); others >= maxWaiters {
		s.refuse(ctx, fmt.Errorf("%w: %d others wait", persistence.ErrUnavailable, others))
		return
	}
	p.searching = append(p.searching, s)
	p.locate(ctx, s)
}

func (s *search) refuse(ctx *actor.Context, err error) {
	what := "catch up"
	if s.event != nil {
		what = fmt.Sprintf("wait for event %d of %q", s.event.Seq, s.event.ID)
	}
	ctx.Tell(s.who, actor.Failure{Err: fmt.Errorf("%s: %w", what, err)})
}

var errEnded = fmt.Errorf("%w: this instance of the projection has stopped; ask its successor", persistence.ErrUnavailable)

// dismiss fails the pending request because the projection's actor is stopping. If the projection
// is only moving to a less loaded node, it instead forwards the request through the parent actor to
// the next instance.
func (s *search) dismiss(ctx *actor.Context) {
	switch manager := ctx.Parent(); {
	case !component.TallyOf(ctx.System()).IsMoving(manager):
		s.refuse(ctx, errEnded)
	case s.event == nil:
		ctx.TellFrom(manager, CatchUp{}, s.who)
	default:
		ctx.TellFrom(manager, WaitFor{At: *s.event}, s.who)
	}
}

// dismiss fails or forwards all pending requests and operator commands when the projection's actor
// stops.
func (p *projection) dismiss(ctx *actor.Context) {
	for _, w := range p.waiting {
		w.dismiss(ctx)
	}
	for _, s := range p.searching {
		s.dismiss(ctx)
	}
	for _, c := range append(p.changes, p.skipping) {
		if !c.who.IsZero() {
			ctx.Tell(c.who, actor.Failure{Err: fmt.Errorf("projection %s: the command may not be stored: %w", p.cfg.Name, errEnded)})
		}
	}
	p.waiting, p.searching, p.changes, p.skipping = nil, nil, nil, change{}
}

// locate looks up, in the background, the offset that the projection must reach before it answers
// the request s, and then adds s to the waiters.
func (p *projection) locate(ctx *actor.Context, s *search) {
	l := locator{p.cfg.Journal, p.cfg.Filter, p.status.Offset, p.cursor.plain}
	actor.Go(ctx, func(c context.Context) (persistence.Offset, error) {
		if s.event == nil {
			return l.end(c)
		}
		return l.event(c, *s.event)
	}, func(at persistence.Offset, err error) {
		s.tries++
		if errors.Is(err, errNotYet) && s.tries < maxSearches {
			ctx.After(journals.PollEvery, locateAgain{s})
			return
		}
		p.searching = slices.DeleteFunc(p.searching, func(other *search) bool { return other == s })
		if err != nil {
			s.refuse(ctx, err)
			return
		}
		p.waiting = append(p.waiting, waiter{at, s})
		p.release(ctx)
		if len(p.waiting) > 0 {
			p.subscriber.tail.expire() // no notification may have come for the awaited event
			p.mayHaveEvents = true
			p.next(ctx)
		}
		p.show(ctx)
	})
}

// release answers the WaitFor and CatchUp requests whose offsets the projection has reached.
func (p *projection) release(ctx *actor.Context) {
	reached := p.status.Offset
	switch {
	case len(p.waiting) == 0 || !p.known || p.halt.kind != notHalted && p.halt.kind != haltEvent:
		return // the offset may be outdated, or belong to another journal or filter
	case !p.seeking():
	case ctx.Now().Before(p.cfg.StartAt): // no progress is stored before StartAt
		reached = p.cursor.offset
	default:
		return
	}
	p.show(ctx)
	p.waiting = slices.DeleteFunc(p.waiting, func(w waiter) bool {
		if reached.Before(w.at) {
			return false
		}
		ctx.Tell(w.who, p.report(ctx))
		return true
	})
}

// locator looks up the offset that a WaitFor or CatchUp request must wait for. It holds a copy of
// the projection's state, so that it can run on another goroutine.
type locator struct {
	journal persistence.ReadJournal
	filter  persistence.Filter
	handled persistence.Offset
	// plain is set if only ordinary journal reads may be used, because a wrapper around the journal
	// makes the extra results in a scan.Scan unreliable.
	plain bool
}

// end returns an offset that the projection reaches once it has handled all committed events.
func (l locator) end(ctx context.Context) (persistence.Offset, error) {
	events, read := pageread.Read(ctx, l.journal.Events, offsetOf, l.filter, pageread.Query{Request: skipFrom(l.handled), Plain: l.plain})
	for _, err := range events {
		if err != nil {
			return persistence.Offset(read.Last), err
		}
	}
	end := persistence.Offset(read.Last)
	if read.Distorted() {
		return end, errNotYet // the projection's next read detects this too, and disables scans
	}
	return slices.MaxFunc([]persistence.Offset{end, persistence.Offset(read.Reached), persistence.Offset(read.Newest)}, persistence.Offset.Compare), nil
}

// event returns an offset that the projection reaches once it has handled all selected events up to
// and including the given event.
func (l locator) event(ctx context.Context, event persistence.Position) (persistence.Offset, error) {
	at, err := l.journal.OffsetOf(ctx, event.ID, event.Seq)
	if err != nil {
		return at, err
	}
	if at.IsZero() {
		if err := l.wasStored(ctx, event); err != nil {
			return at, err
		}
		// Whatever replaces a deleted event was committed before the deletion.
		return l.end(ctx)
	}
	if l.filter == (persistence.Filter{}) || !l.handled.Before(at) {
		return at, nil
	}
	if id, _ := identify(ctx, l.journal); id != "" && !l.plain {
		return at, nil
	}
	return l.lastSelected(ctx, event.ID, at)
}

// wasStored checks an event that is missing from the journal. It returns nil if the event was
// stored and later deleted, and an error that wraps persistence.ErrInvalid if it never existed.
func (l locator) wasStored(ctx context.Context, event persistence.Position) (err error) {
	var highest uint64
	if r, ok := l.journal.(persistence.EventReader); ok {
		highest, err = r.HighestSeq(ctx, event.ID)
	} else {
		for e, failed := range l.journal.Events(ctx, persistence.Filter{ID: event.ID}, persistence.Offset{}) {
			highest, err = e.Seq, failed
			if highest >= event.Seq {
				break
			}
		}
	}
	if err == nil && (event.Seq == 0 || highest < event.Seq) {
		err = fmt.Errorf("%w: it isn't in the journal", persistence.ErrInvalid)
	}
	return err
}

// lastSelected returns the offset of the last event, at or before the offset at, that matches the
// projection's filter. The parameters id and at give the persistence id and the offset of the event
// that a caller is waiting for.
//
// Some journals don't report how far a read has scanned, so a projection's offset advances only to
// events that match its filter. If the given event doesn't match, a wait for its offset might never
// end. The caller waits for the returned offset instead.
func (l locator) lastSelected(ctx context.Context, id string, at persistence.Offset) (persistence.Offset, error) {
	last, readable := l.handled, false
	for e, err := range l.journal.Events(ctx, persistence.Filter{ID: id}, l.handled) {
		if err != nil || e.Offset == at && l.filter.Matches(e.Event) {
			return at, err
		}
		readable = !e.Offset.Before(at)
		if readable {
			break
		}
	}
	if !readable { // earlier events may be unreadable too
		return at, errNotYet
	}
	for e, err := range l.journal.Events(ctx, l.filter, l.handled) {
		if err != nil || at.Before(e.Offset) {
			return last, err
		}
		last = e.Offset
	}
	return last, nil
}
