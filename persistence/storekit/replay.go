package storekit

import (
	"context"
	"fmt"
	"iter"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/paging"
)

// PageBytes is the total payload size at which a store should end a page of events.
const PageBytes = paging.BytesMax

// History is a page of the events of one persistence id.
type History struct {
	// Head is the id's head, read at the same instant as the events. Its Fence may be left zero.
	Head persistence.Head
	// Events are in the order of their numbers. They begin at the requested number, unless that
	// event was deleted.
	Events []persistence.Event
}

// ReadHistory returns a page of the events of id with sequence numbers in [from, to]. most limits
// their number, and [PageBytes] roughly their size. It must return at least one event if the range
// contains any.
type ReadHistory func(ctx context.Context, id string, from, to uint64, most int) (History, error)

// Replay implements persistence.EventReader.Replay. It reads the next page while the consumer works.
func Replay(ctx context.Context, id string, fromSeq, toSeq uint64, read ReadHistory) iter.Seq2[persistence.Event, error] {
	readPage := func(ctx context.Context, id string, from, to uint64, most int) (paging.Page, error) {
		h, err := read(ctx, id, from, to, most)
		return paging.Page{Known: h.Head.Highest > 0, Highest: h.Head.Highest, DeletedTo: h.Head.DeletedTo, Events: h.Events}, err
	}
	return func(yield func(persistence.Event, error) bool) {
		err := paging.Replay(ctx, id, fromSeq, toSeq, readPage, func(e persistence.Event) bool { return yield(e, nil) })
		if err != nil {
			yield(persistence.Event{}, fmt.Errorf("replay: %w", err))
		}
	}
}
