package cassandra

import (
	"context"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// maxIDPages is the length of a range, in pages, from which a reader of one id no longer follows the tickets.
const maxIDPages = 128

// fetchID adds the events of the filter's id. A short range is read by its tickets, which writes nothing. For a long range, it is faster
// to settle all of the id's tickets at once, and to read its partition. That leaves a head even for an id without events.
func (x *fetching) fetchID(ctx context.Context) error {
	id := x.filter.ID
	untagged := x.filter
	untagged.Tag = ""
	if persistence.CheckID(id) != nil || !untagged.Matches(persistence.Event{PersistenceID: id}) {
		return nil
	}
	short, err := x.nextPages(ctx)
	switch {
	case err != nil:
		return err
	case len(short) < maxIDPages:
		return x.fetchTickets(ctx, short)
	}
	h, err := x.settle(ctx, id, tickets.Time(x.end.Commit))
	if err != nil {
		return err
	}
	return x.fetchPartition(ctx, id, h)
}

// nextPages returns the first maxIDPages pages of the range.
func (x *fetching) nextPages(ctx context.Context) (next []tickets.Page, err error) {
	err = x.pages.scan(ctx, tickets.Time(x.after.Commit), func(p tickets.Page) (bool, error) {
		if x.after.Before(p.End()) {
			next = append(next, p)
		}
		return p.End().Before(x.end) && len(next) < maxIDPages, nil
	})
	return next, err
}

// fetchByTickets reads the rest of the range by its tickets, which have the offset of an event that is damaged or missing.
func (x *fetching) fetchByTickets(ctx context.Context) error {
	for !x.full && x.after.Before(x.end) {
		next, err := x.nextPages(ctx)
		if err != nil || len(next) == 0 {
			return err
		}
		if err := x.fetchTickets(ctx, next); err != nil {
			return err
		}
		x.after = next[len(next)-1].End()
	}
	return nil
}

func (x *fetching) fetchPartition(ctx context.Context, id string, h tickets.Head) error {
	if x.after.Before(h.DeletedAt) && !x.end.Before(h.DeletedAt) {
		x.page.Deleted(persistence.Envelope{Event: persistence.Event{PersistenceID: id, Seq: h.DeletedTo}, Offset: h.DeletedAt})
	}
	from, err := x.firstAfter(ctx, id, h)
	for err == nil && !x.full {
		var events []tickets.Event
		_, events, err = x.readHistory(ctx, id, from, h.Highest, max(x.events, minFetchEvents))
		if len(events) == 0 {
			break
		}
		for _, e := range events {
			switch {
			case e.Err != nil:
				return x.fetchByTickets(ctx)
			case x.end.Before(e.Offset):
				return nil
			case x.after.Before(e.Offset):
				x.add(e)
				x.after = e.Offset
			}
			from = e.Seq + 1
		}
	}
	return err
}

// firstAfter searches for the first event of an id after the reader's offset. It returns an earlier event, whose checksum shows
// whether a damaged offset has misled the search.
func (x *fetching) firstAfter(ctx context.Context, id string, h tickets.Head) (uint64, error) {
	low, high := h.DeletedTo+1, h.Highest+1
	for low < high && !x.after.IsZero() {
		middle := low + (high-low)/2
		at, err := x.readOffset(ctx, id, middle)
		switch {
		case err != nil:
			return 0, err
		case at.IsZero() || x.after.Before(at):
			high = middle
		default:
			low = middle + 1
		}
	}
	return max(low-1, h.DeletedTo+1), nil
}
