package pageread

import (
	"context"
	"iter"

	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// Query specifies the page to read.
type Query struct {
	scan.Request
	// Witnesses are handled events that the journal must still have; see [scan.Scan].
	Witnesses []scan.Witness
	// Plain requests an ordinary read of all events that follow Request.After, without limits or a
	// report. Readers set it once a page was [Page.Distorted].
	Plain bool
}

// Page describes a read. It is updated while the caller iterates over the events, and only that
// goroutine may use it.
type Page struct {
	scan.Scan
	Received int         // number of events that have reached the reader, including the current one
	Last     scan.Offset // offset of the last received event, or Request.After if there is none
}

// Read returns the events that match filter in the page that q specifies, and a description of the
// read. The events may be iterated once, and end at the first error.
//
// events is the journal's Events method. F, O and E are the types Filter, Offset and Envelope of
// package persistence, which imports this package.
func Read[F any, O ~struct{ Commit, Index uint64 }, E any](
	ctx context.Context, events func(context.Context, F, O) iter.Seq2[E, error], offsetOf func(E) O, filter F, q Query,
) (iter.Seq2[E, error], *Page) {
	p := &Page{Scan: scan.Scan{Request: q.Request, Witnesses: q.Witnesses}, Last: q.After}
	if !q.Plain {
		ctx = scan.With(ctx, &p.Scan)
	}
	all := events(ctx, filter, O(q.After))
	return func(yield func(E, error) bool) {
		for e, err := range all {
			if err == nil {
				p.Received, p.Last = p.Received+1, scan.Offset(offsetOf(e))
			}
			if !yield(e, err) || err != nil {
				return
			}
		}
	}, p
}

// InStep reports whether the reader has received as many events as the store has counted so far. If
// not, the journal may ignore the page's limits, and the reader has to stop by itself.
func (p *Page) InStep() bool { return p.Received == p.Yielded }

// Distorted reports, after the iteration, whether a wrapper around the store has dropped, added or
// renumbered events. The page may then have ended early, so the reader should continue from Last
// with [Query.Plain]. A journal that ignores scans altogether doesn't distort them.
func (p *Page) Distorted() bool { return p.Scan.Distorted(p.Received, p.Last) }

// Reliable reports, after the iteration, whether the store has completed its [scan.Result], and
// that result describes the received events.
func (p *Page) Reliable() bool { return p.Complete && !p.Distorted() }
