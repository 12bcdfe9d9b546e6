package cassandra

import (
	"context"
	"slices"

	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// trimmedAtOnce is the number of tickets that Trim processes in one batch. An empty page counts as
// one ticket.
const trimmedAtOnce = 4096

// Trim removes the index entries (tickets) of deleted events, and returns how many it removed. Each
// append stores a ticket, which tells readers where to find its events and takes about 30 bytes
// plus the persistence id. Removing a ticket frees that space, and saves a query for readers that
// start at the beginning. The rows that contained the tickets remain.
//
// Trim changes no offset and hides no event, however far behind a reader is, and is safe while
// nodes run. It reads all tickets and the heads of their ids, so call it rarely, or set
// [Config].TrimEvery.
//
// After Trim, projection.Status.Missed may be too low for a projection that selects by tag.
// Automatic trimming keeps the tickets that this count needs.
func (s *Store) Trim(ctx context.Context) (removed int, err error) {
	t := &trimming{Store: s, save: func(tickets.Time) error { return nil }}
	err = t.run(ctx, 0)
	return t.removed, annotate("trim", err)
}

// trimming holds the state of one pass that removes the index entries (tickets) of deleted events;
// see [Store.Trim].
type trimming struct {
	*Store
	// save checkpoints the pass after each batch. next is the journal time from which an
	// interrupted pass can resume, or tickets.TimeMax when the pass is complete.
	save func(next tickets.Time) error
	// keepTags preserves the tickets that a reader with a tag filter needs in order to notice that
	// it has missed deleted events. These are the tickets with a tag that the ticket of the id's
	// newest deleted event lacks.
	keepTags bool

	batch []tickets.Page
	// tickets is the number of index entries in the batch that is being trimmed. An empty index
	// page counts as one.
	tickets int
	removed int
}

// run removes the index entries (tickets) of deleted events from all index pages that are visible
// to readers, starting at the journal time from.
func (t *trimming) run(ctx context.Context, from tickets.Time) error {
	if err := t.journal.checkOwner(); err != nil {
		return err
	}
	h, err := t.horizon(ctx)
	if err != nil {
		return err
	}
	err = t.pages.scan(ctx, from, func(p tickets.Page) (bool, error) {
		if p.Time > h.Time {
			return false, nil
		}
		return true, t.add(ctx, p)
	})
	if err == nil {
		err = t.flush(ctx, tickets.TimeMax)
	}
	if err == nil {
		t.counters.trims.Add(1)
	}
	return err
}

func (t *trimming) add(ctx context.Context, p tickets.Page) error {
	t.batch, t.tickets = append(t.batch, p), t.tickets+max(len(p.Tickets), 1)
	if t.tickets < trimmedAtOnce {
		return nil
	}
	return t.flush(ctx, p.Time) // another log may have a page with the same time
}

func (t *trimming) flush(ctx context.Context, next tickets.Time) error {
	if err := t.journal.checkOwner(); err != nil {
		return err
	}
	deletions, err := t.readDeletions(ctx)
	if err != nil {
		return err
	}
	var changed []tickets.Page
	removed := 0
	for _, p := range t.batch {
		before := len(p.Tickets)
		p.Tickets = slices.DeleteFunc(p.Tickets, func(one tickets.Ticket) bool { return t.removable(one, deletions[one.ID]) })
		if len(p.Tickets) < before {
			changed, removed = append(changed, p), removed+before-len(p.Tickets)
		}
	}
	if err := forEach(ctx, len(changed), func(ctx context.Context, i int) error { return t.pages.put(ctx, changed[i]) }); err != nil {
		return err
	}
	t.batch, t.tickets, t.removed = nil, 0, t.removed+removed
	t.counters.trimmed.Add(uint64(removed))
	return t.save(next)
}

// deletion describes the deleted events of one id.
type deletion struct {
	head tickets.Head
	// newest is the index entry (ticket) of the id's newest deleted event. It is loaded only if its
	// tags are needed to decide which older entries can be removed.
	newest tickets.Ticket
}

// dependsOnTags reports whether the tags of the index entry t decide if it can be removed. The
// entry's events are deleted, but a reader that filters by tag may need the entry to notice that it
// has missed them; see [fetching.reportDeletion].
func (d *deletion) dependsOnTags(t tickets.Ticket) bool {
	return len(t.Tags) > 0 && d.head.CanTrim(t) && t.At.Before(d.head.DeletedAt)
}

func (t *trimming) removable(one tickets.Ticket, d *deletion) bool {
	if t.keepTags && d.dependsOnTags(one) {
		return d.newest.HasTagsOf(one)
	}
	return d.head.CanTrim(one)
}

// readDeletions looks up which events are deleted for each persistence id in the current batch.
func (t *trimming) readDeletions(ctx context.Context) (map[string]*deletion, error) {
	deletions, byID := map[string]*deletion{}, map[string][]tickets.Ticket{}
	var ids []string
	for _, p := range t.batch {
		for _, one := range p.Tickets {
			if deletions[one.ID] == nil {
				deletions[one.ID], ids = &deletion{}, append(ids, one.ID)
			}
			byID[one.ID] = append(byID[one.ID], one)
		}
	}
	return deletions, forEach(ctx, len(ids), func(ctx context.Context, i int) (err error) {
		d := deletions[ids[i]]
		d.head, err = t.readHead(ctx, ids[i])
		if err == nil && t.keepTags && slices.ContainsFunc(byID[ids[i]], d.dependsOnTags) {
			d.newest, err = t.pages.ticketAt(ctx, d.head.DeletedAt)
		}
		return err
	})
}
