package pageread

import (
	"errors"
	"iter"
	"slices"

	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// Collector reads a page into memory.
type Collector[E any] struct {
	Journal string // id that the journal must have
	// Most is the number of events at which the page ends if the journal ignores the request's
	// limits. Request.Bytes applies as well.
	Most   int
	SizeOf func(E) int // returns the payload size of an event
	// Discard, unless it is nil, selects events to leave out at the beginning of the page.
	Discard func(E) bool
}

// maxDiscard is the maximum number of events that one page discards. It matters for journals that
// can't skip those events themselves.
const maxDiscard = 16_384

// A page that has reached fewEvents events is likely to fill up, so capacity for up to maxReserve
// events is then allocated at once.
const fewEvents, maxReserve = 32, 1024

// Finished is a page in memory. Its Result holds only what the reader can trust: if the store's
// report is missing or unreliable, Complete is false, and only Reached and More are valid.
type Finished[E any] struct {
	scan.Result
	Events []E
	Plain  bool // the next read must use [Query.Plain]
	// Err is the error that ended the read after Events. Only Result.Unreadable is valid then.
	Err error
}

// ErrOtherJournal reports that the journal's id isn't [Collector.Journal].
var ErrOtherJournal = errors.New("the journal has identified itself only after the progress was claimed")

// Finish consumes the results of [Read]. The page has no events if its error is [ErrOtherJournal].
func (c Collector[E]) Finish(events iter.Seq2[E, error], p *Page) Finished[E] {
	var kept []E
	bytes := 0
	for e, err := range events {
		switch {
		case err != nil:
			return Finished[E]{Result: scan.Result{Unreadable: p.Unreadable}, Events: kept, Err: err}
		case p.Journal != "" && p.Journal != c.Journal && !p.Diverted:
			return Finished[E]{Err: ErrOtherJournal}
		case len(kept) > 0 || c.Discard == nil || !c.Discard(e):
			kept, bytes = append(kept, e), bytes+c.SizeOf(e)
			if len(kept) == fewEvents {
				kept = slices.Grow(kept, max(min(c.Most, maxReserve)-fewEvents, 0))
			}
		}
		// Don't break off if the journal obeys the scan's limits. It stops by itself, and only then
		// reports how far it has read.
		obeys := p.InStep() && p.Received <= p.Events
		if full := len(kept) >= c.Most || bytes >= p.Bytes || p.Received-len(kept) >= maxDiscard; full && !obeys {
			return Finished[E]{Result: scan.Result{Reached: p.Last, More: true}, Events: kept, Plain: p.Diverted}
		}
	}
	switch {
	case !p.Reliable():
		return Finished[E]{Result: scan.Result{Reached: p.Last, More: p.Distorted()}, Events: kept, Plain: p.Distorted()}
	case p.Journal != c.Journal:
		return Finished[E]{Err: ErrOtherJournal}
	}
	return Finished[E]{Result: p.Result, Events: kept}
}
