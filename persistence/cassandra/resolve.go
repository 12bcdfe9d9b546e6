package cassandra

import (
	"context"
	"sync"

	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// resolve finds out whether one append has succeeded, and reads its events into r.
//
// A writer announces each append by storing a ticket before the events (see package tickets), so a
// reader may find a ticket whose events are missing. They may have been deleted since, or the writer
// may have crashed or be slow. Unless they were deleted, resolve makes sure that the append can't
// succeed later, because readers that have moved past the ticket would never see its events.
func (s *Store) resolve(ctx context.Context, r *tickets.Resolution) error {
	return s.resolveRun(ctx, []*tickets.Resolution{r})
}

// resolveRun is like [Store.resolve] for several appends of one id with consecutive sequence
// numbers. They share one read of the events and, if needed, of the head, which is usually enough.
func (s *Store) resolveRun(ctx context.Context, run []*tickets.Resolution) error {
	id := run[0].Ticket.ID
	events, err := s.readEvents(ctx, id, run[0].From, run[len(run)-1].To)
	if err != nil {
		return err
	}
	sharedHead := sync.OnceValues(func() (tickets.Head, error) { return s.readHead(ctx, id) })
	for _, r := range run {
		count := 0
		for count < len(events) && events[count].Seq <= r.To {
			count++
		}
		r.Step(tickets.Answer{Events: events[:count]})
		events = events[count:]
		if err := s.complete(ctx, r, sharedHead); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) complete(ctx context.Context, r *tickets.Resolution, sharedHead func() (tickets.Head, error)) (err error) {
	for id := r.Ticket.ID; r.Next != tickets.Resolved; {
		var a tickets.Answer
		switch r.Next {
		case tickets.ReadHead:
			a.Head, err = sharedHead()
		case tickets.Settle:
			a.Head, err = s.settle(ctx, id, r.Ticket.Time())
		case tickets.RereadHead:
			a.Head, err = s.readHeadSerially(ctx, id)
		default:
			a.Events, err = s.readEvents(ctx, id, r.From, r.To)
		}
		if err != nil {
			return err
		}
		r.Step(a)
	}
	return nil
}

// resolveAll concurrently determines whether each announced append in all was stored, and reads its
// events. Appends that haven't been stored are blocked, so that they can't succeed later. all must
// be in offset order.
func (s *Store) resolveAll(ctx context.Context, all []*tickets.Resolution) error {
	var runs [][]*tickets.Resolution
	latest := map[string]int{} // the index of each id's last run
	for _, r := range all {
		i, ok := latest[r.Ticket.ID]
		if !ok || runs[i][len(runs[i])-1].To+1 != r.From {
			i, runs = len(runs), append(runs, nil)
		}
		runs[i], latest[r.Ticket.ID] = append(runs[i], r), i
	}
	return forEach(ctx, len(runs), func(ctx context.Context, i int) error { return s.resolveRun(ctx, runs[i]) })
}
