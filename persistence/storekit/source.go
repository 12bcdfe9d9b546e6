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

// Source is a journal whose events can be read in the order of their offsets. One call of [Source.Events] calls the functions
// one at a time, and calls Fetch only for a part of the range that Survey has returned last.
type Source struct {
	// Journal is the id of the journal. Projections record the id with their progress. It must not be empty.
	Journal string
	// Survey returns the range that starts after an offset and has about window events, selected or not. With a window
	// of 0, the range ends with the journal. Survey returns the error of [NeverIssued] for an offset that the journal hasn't issued.
	Survey func(ctx context.Context, f persistence.Filter, after persistence.Offset, window int) (Range, error)
	// Fetch adds the selected events after one offset and up to another to the page, in order, until the page is full.
	Fetch func(ctx context.Context, f persistence.Filter, after, end persistence.Offset, page Page) error
	// AtEnd is a cheap test whether an issued offset is the end of the journal. It may return false in doubt. Default nil: none.
	AtEnd func(ctx context.Context, after persistence.Offset) (bool, error)
}

// Range is a part of a journal to which no append can add events any more.
type Range struct {
	// End is the last offset of the range, which the journal has issued. An empty range ends where it starts.
	End persistence.Offset
	// More says that another range follows.
	More bool
	// Held is the time of the first selected event that is stored, but waits for an earlier append. Zero means none.
	Held time.Time
	// Newest is the offset of the last stored event, if that event waits for an earlier append. It is needed only with a window of 0.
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

// NeverIssued returns the error for an offset that a journal hasn't issued, which wraps persistence.ErrOffsetAhead. common is
// the last earlier offset that the journal has.
func NeverIssued(after, common persistence.Offset) error { return paging.NeverIssued(after, common) }

// Page collects the results of one call of [Source].Fetch. It isn't safe for concurrent use.
type Page struct{ page *paging.EventPage }

// Limits returns the number of events and the size of payloads at which the page is full.
func (p Page) Limits() (events, bytes int) { return p.page.Most, p.page.Bytes }

// Since returns the time before which the reader wants no events; zero for none. [Page.Add] drops such events.
func (p Page) Since() time.Time { return p.page.Since }

// Add adds an event, and reports whether the page has room for another event.
func (p Page) Add(e persistence.Envelope) bool {
	if e.Time.Before(p.page.Since) {
		return true
	}
	return p.page.Add(eventOf(e), e.Event, nil)
}

// Fail ends the page at an event that is corrupt, so that an operator can skip the event. It needs the event's id, number and
// offset. Fetch must then return nil.
func (p Page) Fail(e persistence.Envelope, err error) { p.page.Add(eventOf(e), e.Event, err) }

// Deleted reports the newest deleted event of a selected id, if that event was in the range. Projections count such events as
// missed. It needs the event's id, number and offset. Don't report the deletions that were [Superseded].
func (p Page) Deleted(e persistence.Envelope) {
	others := slices.DeleteFunc(p.page.Deleted, func(d scan.Event) bool { return d.ID == e.PersistenceID })
	if len(others) < scan.DeletedMax {
		p.page.Deleted = append(others, eventOf(e))
	}
}

func eventOf(e persistence.Envelope) scan.Event {
	return scan.Event{ID: e.PersistenceID, Seq: e.Seq, Offset: scan.Offset(e.Offset)}
}
