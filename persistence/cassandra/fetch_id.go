package cassandra

import (
	"context"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// idPagesMax is the longest range, in pages, that a reader of one id follows by its tickets.
const idPagesMax = 128

// fetchID adds the events of the filter's id. A short range is read by its tickets, which writes nothing. For a long range, it is faster
// to settle all of the id's tickets at once, and to read its partition.
func (x *fetching) fetchID(ctx context.Context) error {
	id := x.filter.ID
	untagged := x.filter
	untagged.Tag = ""
	if persistence.CheckID(id) != nil || !untagged.Matches(persistence.Event{PersistenceID: id}) {
		return nil
	}
	var short []tickets.Page
	err := x.pages.scan(ctx, tickets.Time(x.after.Commit), func(p tickets.Page) (bool, error) {
		short = append(short, p)
		return p.End().Before(x.end) && len(short) <= idPagesMax, nil
	})
	switch {
	case err != nil:
		return err
	case len(short) <= idPagesMax:
		return x.fetchTickets(ctx, short)
	}
	h, err := x.settle(ctx, id, tickets.Time(x.end.Commit))
	if err != nil {
		return err
	}
	return x.fetchPartition(ctx, id, h)
}

func (x *fetching) fetchPartition(ctx context.Context, id string, h tickets.Head) error {
	if x.after.Before(h.DeletedAt) && !x.end.Before(h.DeletedAt) {
		x.page.Deleted(persistence.Envelope{Event: persistence.Event{PersistenceID: id, Seq: h.DeletedTo}, Offset: h.DeletedAt})
	}
	from, err := x.firstAfter(ctx, id, h)
	for err == nil && !x.full {
		var events []tickets.Event
		_, events, err = x.readHistory(ctx, id, from, h.Highest, max(x.events, fetchEventsMin))
		if len(events) == 0 {
			break
		}
		for _, e := range events {
			if x.end.Before(e.Offset) {
				return nil
			}
			if x.after.Before(e.Offset) || e.Offset.IsZero() { // a missing event has no offset
				x.add(e)
			}
			from = e.Seq + 1
		}
	}
	return err
}

// firstAfter searches for the first event of an id after the reader's offset. If events are missing, it may return an earlier event.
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
	return low, nil
}
