package cassandra

import (
	"context"
	"slices"

	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// trimmedAtOnce is how many tickets Trim inspects together.
const trimmedAtOnce = 4096

// Trim removes the tickets of deleted events, and returns their number. Each append leaves a ticket of about 30 bytes and its id, which
// tells readers where its events are. Trimming frees that space, and spares readers that start at the beginning a query. The row of the ticket's page stays. It changes no offset
// and no result of a reader, and is safe while nodes run. It reads all tickets and the heads of their ids, so call it rarely, from one process.
func (s *Store) Trim(ctx context.Context) (removed int, err error) {
	if err := s.journal.checkOwner(); err != nil {
		return 0, annotate("trim", err)
	}
	h, err := s.horizon(ctx)
	if err != nil {
		return 0, annotate("trim", err)
	}
	t := &trimming{Store: s}
	err = s.pages.scan(ctx, 0, func(p tickets.Page) (bool, error) {
		if p.Time > h.Time {
			return false, nil
		}
		return true, t.add(ctx, p)
	})
	if err == nil {
		err = t.flush(ctx)
	}
	return t.removed, annotate("trim", err)
}

// trimming is one call of Trim.
type trimming struct {
	*Store
	batch   []tickets.Page
	tickets int // in batch
	removed int
}

func (t *trimming) add(ctx context.Context, p tickets.Page) error {
	if len(p.Tickets) > 0 {
		t.batch, t.tickets = append(t.batch, p), t.tickets+len(p.Tickets)
	}
	if t.tickets < trimmedAtOnce {
		return nil
	}
	return t.flush(ctx)
}

func (t *trimming) flush(ctx context.Context) error {
	heads, err := t.readHeads(ctx)
	if err != nil {
		return err
	}
	var changed []tickets.Page
	removed := 0
	for _, p := range t.batch {
		before := len(p.Tickets)
		p.Tickets = slices.DeleteFunc(p.Tickets, func(one tickets.Ticket) bool { return heads[one.ID].Outdates(one) })
		if len(p.Tickets) < before {
			changed, removed = append(changed, p), removed+before-len(p.Tickets)
		}
	}
	if err := forEach(ctx, len(changed), func(ctx context.Context, i int) error { return t.pages.put(ctx, changed[i]) }); err != nil {
		return err
	}
	t.batch, t.tickets, t.removed = nil, 0, t.removed+removed
	return nil
}

// readHeads returns the heads of the ids in the batch.
func (t *trimming) readHeads(ctx context.Context) (map[string]*tickets.Head, error) {
	heads := map[string]*tickets.Head{}
	var ids []string
	for _, p := range t.batch {
		for _, one := range p.Tickets {
			if heads[one.ID] == nil {
				heads[one.ID], ids = &tickets.Head{}, append(ids, one.ID)
			}
		}
	}
	return heads, forEach(ctx, len(ids), func(ctx context.Context, i int) (err error) {
		*heads[ids[i]], err = t.readHead(ctx, ids[i])
		return err
	})
}
