package projection

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/spread"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// waiter is an actor that waits until an offset is handled.
type waiter struct {
	at persistence.Offset
	*search
}

// search is a waiter whose offset isn't known yet.
type search struct {
	event *persistence.Position // nil: the end of the journal
	who   actor.PID
	until time.Time // when the caller gives up; zero: unknown
	tries int
}

const (
	// maxWaiters limits how many actors may wait for events.
	maxWaiters = 10_000
	// maxSearches is how often an event is looked for that a journal has stored but doesn't yield yet.
	maxSearches = 240
)

var errNotYet = fmt.Errorf("%w: the journal doesn't yield it yet", persistence.ErrUnavailable)

// wait answers the sender when an event has been handled, or all events if event is nil.
func (p *projection) wait(ctx *actor.Context, event *persistence.Position) {
	access.Turn(ctx).Release() // waiting changes nothing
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

// dismiss refuses a wait, unless the projection only moves to a node with less load. Then the next instance answers.
func (s *search) dismiss(ctx *actor.Context) {
	switch manager := ctx.Parent(); {
	case !spread.Of(ctx.System()).IsMoving(manager):
		s.refuse(ctx, errEnded)
	case s.event == nil:
		ctx.TellFrom(manager, CatchUp{}, s.who)
	default:
		ctx.TellFrom(manager, WaitFor{At: *s.event}, s.who)
	}
}

// dismiss answers all callers of a projection whose actor stops.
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

// locate finds the offset that the projection must reach before it answers.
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
			ctx.After(persistence.PollEvery, locateAgain{s})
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
			p.member.tail.expire() // no notification may have come for the awaited event
			p.mayHaveEvents = true
			p.next(ctx)
		}
		p.show(ctx)
	})
}

// release answers the waiters whose offset is handled.
func (p *projection) release(ctx *actor.Context) {
	reached := p.status.Offset
	switch {
	case len(p.waiting) == 0 || !p.known || p.halt.kind != notHalted && p.halt.kind != haltEvent:
		return // the offset of another history proves nothing
	case !p.seeking():
	case ctx.Now().Before(p.cfg.StartAt): // nothing is stored until then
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

// locator finds offsets, outside of the actor's turns.
type locator struct {
	journal persistence.ReadJournal
	filter  persistence.Filter
	handled persistence.Offset
	plain   bool // see cursor
}

// end returns an offset that the projection reaches once it has handled all committed events.
func (l locator) end(ctx context.Context) (persistence.Offset, error) {
	s := &scan.Scan{Request: scan.Request{After: scan.Offset(l.handled), Events: 1, Skip: true}}
	if !l.plain {
		ctx = scan.With(ctx, s)
	}
	end, received := l.handled, 0
	for e, err := range l.journal.Events(ctx, l.filter, l.handled) {
		if err != nil {
			return end, err
		}
		end, received = e.Offset, received+1
	}
	if s.Distorted(received, scan.Offset(end)) {
		return end, errNotYet // the projection's next read finds that too
	}
	return slices.MaxFunc([]persistence.Offset{end, persistence.Offset(s.Reached), persistence.Offset(s.Newest)}, persistence.Offset.Compare), nil
}

// event returns an offset that the projection reaches once it has handled the selected events up to one.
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

// wasStored returns an error unless the journal once had an event that it doesn't have now.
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

// lastSelected returns the offset of the last selected event up to an event of id. It is for journals with
// which the progress doesn't move past other events.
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
