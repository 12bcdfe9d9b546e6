package cassandra

import (
	"context"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// maxIDPages is the threshold, in pages of tickets, at which a read of one persistence id stops
// scanning the journal's global order and reads the id's partition directly.
const maxIDPages = 128

// fetchID reads the events for a filter that selects one persistence id. It uses one of two
// methods:
//
//   - For a short offset range, it finds the events through tickets, the records that announce each
//     append. This normally needs no write.
//   - For a long range, it reads the id's partition directly, which is faster. It first writes to
//     the id's head, so that no unfinished append can add events to the range later. That write
//     creates a head even for an id without events.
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

// nextPages returns up to maxIDPages batches of the records that announce appends to readers, from
// the offset x.after towards x.end.
func (x *fetching) nextPages(ctx context.Context) (next []tickets.Page, err error) {
	err = x.pages.scan(ctx, tickets.Time(x.after.Commit), func(p tickets.Page) (bool, error) {
		if x.after.Before(p.End()) {
			next = append(next, p)
		}
		return p.End().Before(x.end) && len(next) < maxIDPages, nil
	})
	return next, err
}

// fetchByTickets reads the rest of the offset range through tickets, the records that announce each
// append to readers. It is the fallback when an id's partition has a corrupt or missing event,
// because only the ticket still has that event's offset.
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

// firstAfter returns the sequence number at which to start reading id in order to get the events
// after x.after. It uses a binary search on the stored offsets, and starts one event early, so that
// this event's checksum reveals whether a corrupt offset has misled the search.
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
