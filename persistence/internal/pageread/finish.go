package pageread

import (
	"errors"
	"iter"

	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// Collector passes the events of one page to a reader.
type Collector[E any] struct {
	Journal string // id that the journal must have
	// Most is the number of events at which the page ends if the journal ignores the request's
	// limits. Request.Bytes applies as well.
	Most   int
	SizeOf func(E) int // returns the payload size of an event
	// Discard, unless it is nil, selects events to leave out at the beginning of the page.
	Discard func(E) bool
	// Add receives each of the other events before the next one is read, because a journal may
	// reuse an event's memory. An error ends the page, so the journal reads no further.
	Add func(E) error
}

// maxDiscard is the maximum number of events that one page discards. It matters for journals that
// can't skip those events themselves.
const maxDiscard = 16_384

// Finished describes the end of a page. Its Result holds only what the reader can trust: if the
// store's report is missing or unreliable, Complete is false, and only Reached and More are valid.
type Finished struct {
	scan.Result
	Plain bool // the next read must use [Query.Plain]
}

// ErrOtherJournal reports that the journal's id isn't [Collector.Journal].
var ErrOtherJournal = errors.New("the journal has identified itself only after the progress was claimed")

// Finish consumes the results of [Read]. It returns the first error of the journal or of
// [Collector.Add]. After [ErrOtherJournal], the reader must drop the events that it has received.
func (c Collector[E]) Finish(events iter.Seq2[E, error], p *Page) (Finished, error) {
	added, bytes := 0, 0
	for e, err := range events {
		switch {
		case err != nil:
		case p.Journal != "" && p.Journal != c.Journal && !p.Diverted:
			err = ErrOtherJournal
		case added > 0 || c.Discard == nil || !c.Discard(e):
			added, bytes = added+1, bytes+c.SizeOf(e)
			err = c.Add(e)
		}
		if err != nil {
			return Finished{}, err
		}
		// Don't break off if the journal obeys the scan's limits. It stops by itself, and only then
		// reports how far it has read.
		obeys := p.InStep() && p.Received <= p.Events
		if full := added >= c.Most || bytes >= p.Bytes || p.Received-added >= maxDiscard; full && !obeys {
			return Finished{Result: scan.Result{Reached: p.Last, More: true}, Plain: p.Diverted}, nil
		}
	}
	switch {
	case !p.Reliable():
		return Finished{Result: scan.Result{Reached: p.Last, More: p.Distorted()}, Plain: p.Distorted()}, nil
	case p.Journal != c.Journal:
		return Finished{}, ErrOtherJournal
	}
	return Finished{Result: p.Result}, nil
}
