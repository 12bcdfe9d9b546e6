package storekit

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/paging"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// Source implements paged reads in offset order on top of functions that a store provides. One call
// of [Source.Events] never calls the functions concurrently, and calls Fetch only within the range
// that Survey returned last.
type Source struct {
	// Journal is the id of the journal. Projections record the id with their progress. It must not
	// be empty.
	Journal string
	// Survey returns the next readable range following the offset after. The range spans about
	// window events, whether or not they match f. If window is 0, it extends to the end of the
	// journal. For an offset that the journal never issued, Survey returns the error from
	// [NeverIssued].
	Survey func(ctx context.Context, f persistence.Filter, after persistence.Offset, window int) (Range, error)
	// Fetch adds the events that match f and have offsets in (after, end] to page, in order, until
	// the page is full.
	Fetch func(ctx context.Context, f persistence.Filter, after, end persistence.Offset, page Page) error
	// AtEnd cheaply checks whether after is a valid offset that no event follows. It may return
	// false if it is unsure. Default nil: none.
	AtEnd func(ctx context.Context, after persistence.Offset) (bool, error)
}

// Range is a part of a journal to which no append can add events any more.
type Range struct {
	// End is the last offset of the range, which the journal has issued. An empty range ends where
	// it starts.
	End persistence.Offset
	// More reports whether another readable range follows.
	More bool
	// Held is the time of the first matching event that is stored, but can't be read until an
	// earlier append finishes. It is zero if there is none.
	Held time.Time
	// Newest is the offset of the last stored event, if that event can't be read until an earlier
	// append finishes. [Source].Survey needs to set it only when asked for the whole rest of the
	// journal (a window of 0).
	Newest persistence.Offset
}

// Events implements persistence.ReadJournal.Events.
func (s Source) Events(ctx context.Context, f persistence.Filter, after persistence.Offset) iter.Seq2[persistence.Envelope, error] {
	return paging.Source{
		Journal:       s.Journal,
		AtEnd:         s.AtEnd,
		ShrinksWindow: true,
		Survey: func(ctx context.Context, f persistence.Filter, after persistence.Offset, window int) (paging.Range, error) {
			r, err := s.Survey(ctx, f, after, window)
			return paging.Range(r), err
		},
		Fetch: func(ctx context.Context, f persistence.Filter, after, end persistence.Offset, page *paging.EventPage) error {
			return s.Fetch(ctx, f, after, end, Page{page})
		},
	}.Events(ctx, f, after)
}

// NeverIssued returns the error for a read from after, an offset that the journal never issued.
// common is the last earlier offset in the journal's history. The error wraps
// persistence.ErrOffsetAhead.
func NeverIssued(after, common persistence.Offset) error { return paging.NeverIssued(after, common) }

// Page collects the results of one call of [Source].Fetch. It isn't safe for concurrent use.
type Page struct{ page *paging.EventPage }

// Limits returns the number of events and the size of payloads at which the page is full.
func (p Page) Limits() (events, bytes int) { return p.page.Most, p.page.Bytes }

// Since returns the time before which the reader wants no events; zero for none. [Page.Add] drops
// such events.
func (p Page) Since() time.Time { return p.page.Since }

// Add adds e to the page, and reports whether the page can hold another event.
func (p Page) Add(e persistence.Envelope) bool {
	if e.Time.Before(p.page.Since) {
		return true
	}
	return p.page.Add(eventOf(e), e.Event, nil)
}

// Fail ends the page with err at the corrupt event e, and identifies the event so that an operator
// can skip it. Only e's PersistenceID, Seq and Offset are used. Fetch must then return nil.
func (p Page) Fail(e persistence.Envelope, err error) { p.page.Add(eventOf(e), e.Event, err) }

// Deleted tells the reader that it has missed the deleted event e; projections count such events.
// Call it with the newest deleted event of each matching id, if that event was in the fetched
// range. Only e's PersistenceID, Seq and Offset are used. Don't report deletions for which
// [Superseded] was true.
func (p Page) Deleted(e persistence.Envelope) {
	others := slices.DeleteFunc(p.page.Deleted, func(d scan.Event) bool { return d.ID == e.PersistenceID })
	if len(others) < scan.DeletedMax {
		p.page.Deleted = append(others, eventOf(e))
	}
}

func eventOf(e persistence.Envelope) scan.Event {
	return scan.Event{ID: e.PersistenceID, Seq: e.Seq, Offset: scan.Offset(e.Offset)}
}
