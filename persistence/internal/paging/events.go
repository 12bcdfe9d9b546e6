package paging

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// windowMax is the maximum number of events that a store inspects for one page, whether or not they
// match the filter.
const windowMax = 16_384

// fewEvents is a threshold for preallocation. A page that has collected this many events is likely
// to fill up, so its slice is then grown to full capacity in one allocation.
const fewEvents = 32

// Source is a store whose events can be read in the order of their offsets.
type Source struct {
	// Journal and Schema identify the store, see scan.Result.
	Journal, Schema string
	// Notifies is true if the store currently notifies its listeners of commits by all processes,
	// not only its own.
	Notifies bool
	// ShrinksWindow makes the reader halve the window after each full page. The window is the
	// number of events that one call of [Source.Survey] inspects. Set it if the cost of that call
	// grows with the window, even when only a part of the range is fetched.
	ShrinksWindow bool
	// Survey returns the next readable range following the offset after. The range spans at most
	// window events, whether or not they match f. If window is 0, it extends to the end of the
	// journal. Survey fails for an offset that the journal never issued.
	Survey func(ctx context.Context, f persistence.Filter, after persistence.Offset, window int) (Range, error)
	// AtEnd, which may be nil, cheaply checks whether after is a valid offset that no event
	// follows. It may return false if it is unsure.
	AtEnd func(ctx context.Context, after persistence.Offset) (bool, error)
	// Lost checks whether the journal has lost any of witnesses, events that the reader has already
	// handled. It returns the Commit of the first one that is neither stored nor deliberately
	// deleted, or 0. Lost is nil for a store whose offsets follow commit order.
	Lost func(ctx context.Context, witnesses []scan.Witness) (uint64, error)
	// Fetch adds the events that match f and have offsets in (after, end] to page, in order, until
	// the page is full. Then it lists the range's deleted events in page.Deleted.
	Fetch func(ctx context.Context, f persistence.Filter, after, end persistence.Offset, page *EventPage) error
}

// Range is a stretch of a journal to which no transaction can add events any more.
type Range struct {
	// End is the range's last offset, which the journal must have issued. For an empty range, it is
	// the starting offset.
	End persistence.Offset
	// More reports whether readable events follow the range. Held and Newest describe committed
	// events that an earlier open transaction still hides; see [scan.Result].
	More   bool
	Held   time.Time
	Newest persistence.Offset
}

// EventPage collects the events of many ids.
type EventPage struct {
	// Most and Bytes are the number of events and the total payload size at which the page is full.
	// The store must omit events from before Since.
	Most, Bytes int
	Since       time.Time
	// Deleted lists deleted events that the reader has missed; see [scan.Result]. The store may
	// list them for the whole range, even beyond the page's last event.
	Deleted []scan.Event

	events     []persistence.Envelope
	size       int
	unreadable scan.Event
	err        error // error from decoding the event that ended the page, or nil
}

// Add adds e, which at identifies, and reports whether the page can hold another event. If err, the
// error from decoding e, isn't nil, Add ends the page with that error instead.
func (p *EventPage) Add(at scan.Event, e persistence.Event, err error) bool {
	if err != nil {
		p.unreadable, p.err = at, err
		return false
	}
	if len(p.events) == fewEvents {
		p.events = slices.Grow(p.events, max(min(p.Most, EventsMax)-fewEvents, 0))
	}
	p.events = append(p.events, persistence.Envelope{Event: e, Offset: persistence.Offset(at.Offset)})
	p.size += len(e.Payload)
	return !p.full()
}

// Reset empties the page, for a store that repeats its query.
func (p *EventPage) Reset() { *p = EventPage{Most: p.Most, Bytes: p.Bytes, Since: p.Since} }

func (p *EventPage) full() bool {
	return len(p.events) > 0 && (len(p.events) >= p.Most || p.size >= p.Bytes)
}

// NeverIssued returns the error for a read from after, an offset that the journal never issued.
// common is the last earlier offset in the journal's history.
func NeverIssued(after, common persistence.Offset) error {
	return fmt.Errorf("after %v: %w, whose history has nothing between %v and that offset: the journal was restored, has lost events in a failover, or is another journal",
		after, persistence.ErrOffsetAhead, common)
}

// Events implements persistence.ReadJournal.Events. If ctx carries a [scan.Scan], a request for a
// single page of events, Events reads only that page and records the result in the Scan.
func (src Source) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return func(yield func(persistence.Envelope, error) bool) {
		each := func(e persistence.Envelope) bool { return yield(e, nil) }
		err := f.Check()
		if err == nil {
			if s := scan.Take(ctx, scan.Offset(after), src.Journal, src.Schema); s == nil {
				err = src.all(ctx, f, after, each)
			} else if s.Events > 0 {
				s.Notifies, s.Filter = src.Notifies, f
				err = src.page(ctx, f, s, persistence.Offset{}, each)
			}
		}
		if err != nil && !errors.Is(err, errBreak) {
			yield(persistence.Envelope{}, fmt.Errorf("events: %w", err))
		}
	}
}

// errBreak indicates that the consumer has stopped iterating.
var errBreak = errors.New("no more events wanted")

// all yields the events that match f and follow the offset after. It stops where the journal ended
// when the call began, so it finishes however fast others append.
func (src Source) all(ctx context.Context, f persistence.Filter, after persistence.Offset, yield func(persistence.Envelope) bool) error {
	whole, err := src.Survey(ctx, f, after, 0)
	for window := 0; err == nil && after.Before(whole.End); {
		s := &scan.Scan{Request: scan.Request{After: scan.Offset(after), Events: EventsMax, Bytes: BytesMax, Window: window}}
		err = src.page(ctx, f, s, whole.End, yield)
		if !s.More {
			break
		}
		after, window = persistence.Offset(s.Reached), s.NextWindow
	}
	return err
}

func (src Source) checkWitnesses(ctx context.Context, s *scan.Scan) error {
	if src.Lost == nil || len(s.Witnesses) == 0 {
		return nil
	}
	lost, err := src.Lost(ctx, s.Witnesses)
	if err != nil || lost == 0 {
		return err
	}
	return fmt.Errorf("after %v: %w, which lacks the earlier events at %v: the journal was restored, or has lost events in a failover; "+
		"to keep the target, rewind to %[1]v", persistence.Offset(s.After), persistence.ErrOffsetAhead, persistence.Offset{Commit: lost})
}

// page reads the page that s requests, yields its events, and fills in s.Result. If limit isn't
// zero, the page doesn't extend beyond that offset.
func (src Source) page(ctx context.Context, f persistence.Filter, s *scan.Scan, limit persistence.Offset, yield func(persistence.Envelope) bool) error {
	after, window := persistence.Offset(s.After), max(s.Window, s.Events)
	if s.Idle && src.AtEnd != nil && len(s.Witnesses) == 0 {
		if end, err := src.AtEnd(ctx, after); end || err != nil {
			s.Complete, s.Reached = err == nil, s.After
			return err
		}
	}
	if s.Skip || f.ID != "" { // the primary key finds the events of one id
		window = 0
	}
	r, err := src.Survey(ctx, f, after, window)
	if err == nil {
		err = src.checkWitnesses(ctx, s)
	}
	if err != nil {
		return err
	}
	if !limit.IsZero() && limit.Before(r.End) {
		r = Range{End: limit}
	}
	p := EventPage{Most: s.Events, Bytes: s.Bytes, Since: s.Since}
	if after.Before(r.End) && !s.Skip {
		if err := src.Fetch(ctx, f, after, r.End, &p); err != nil {
			return err
		}
	}
	for _, e := range p.events {
		s.Yield(e.PersistenceID, e.Tags)
		if !yield(e) {
			return errBreak
		}
		if err := ctx.Err(); err != nil {
			return err
		}
	}
	if p.err != nil {
		s.Unreadable = p.unreadable
		return p.err
	}
	if p.full() {
		last := p.events[len(p.events)-1].Offset
		r.End, r.More = last, r.More || last.Before(r.End)
		if src.ShrinksWindow {
			window /= 2
		}
	} else if r.More { // a selective filter: inspect more events for the next page
		window = min(4*window, windowMax)
	}
	s.Complete, s.Reached, s.More, s.Held, s.NextWindow = true, scan.Offset(r.End), r.More, r.Held, window
	s.Newest = scan.Offset(r.Newest)
	s.Deleted = slices.DeleteFunc(p.Deleted, func(d scan.Event) bool {
		// Don't report deletions beyond the page, or those of events that were yielded before they
		// were deleted.
		at := persistence.Offset(d.Offset)
		return r.End.Before(at) || slices.ContainsFunc(p.events, func(e persistence.Envelope) bool { return e.Offset == at })
	})
	return nil
}
