package cassandra

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// maxImportEvents is how many events Import writes together. They may all belong to one id, and then
// must fit into one conditional write.
const maxImportEvents = 1000

// Import appends events of any persistence ids, so that readers get them in the given order. It
// writes to the ids concurrently. Each event has its PersistenceID and Epoch, and is checked as by
// [Store.Append], whose errors Import returns. Package persistence/repair copies journals with it.
//
// Import isn't atomic. It works in batches of up to 1,000 events, and finishes the current batch when
// ctx ends. After any other failure, each id has all of its events of that batch or none. If a reader
// gives up on this process in the middle of a batch, the unwritten events move to the batch's end.
func (s *Store) Import(ctx context.Context, events []persistence.Event) error {
	if err := s.admit(ctx); err != nil {
		return annotate("import", err)
	}
	defer s.writes.Done()
	for len(events) > 0 {
		if err := ctx.Err(); err != nil {
			return annotate("import", err)
		}
		count := s.importBatchSize(events)
		if err := s.importBatch(context.WithoutCancel(ctx), events[:count]); err != nil {
			return annotate("import", err)
		}
		events = events[count:]
	}
	return nil
}

// importBatchSize returns how many of the first events form a batch: at least one.
func (s *Store) importBatchSize(events []persistence.Event) int {
	bytes := 0
	for i := range events {
		bytes += appendSize(events[i].PersistenceID, events[i:i+1])
		if i == maxImportEvents || i > 0 && bytes > s.cfg.appendBytesMax() {
			return i
		}
	}
	return len(events)
}

// importBatch relies on the fact that readers follow the tickets, not the writes. It announces all
// tickets in order, and then stores each id's events with one write, in any order.
func (s *Store) importBatch(ctx context.Context, events []persistence.Event) error {
	appends, wanted, err := s.planImport(events)
	if err != nil {
		return err
	}
	waiting, cancel := s.patience(ctx)
	defer cancel()
	ids := slices.Sorted(maps.Keys(appends)) // a fixed order of locks keeps two imports from deadlocking
	for _, id := range ids {
		unlock, err := s.locks.lock(waiting, id)
		if err != nil {
			return s.waitError(ctx, err)
		}
		defer unlock()
	}
	granted, finish, err := s.announcer.announce(waiting, wanted)
	if err != nil {
		return s.waitError(ctx, err)
	}
	defer finish()
	for _, t := range granted {
		appends[t.ID].granted = append(appends[t.ID].granted, t)
	}
	group, failed := errgroup.WithContext(ctx)
	group.SetLimit(s.cfg.writesMax())
	for _, id := range ids {
		if failed.Err() == nil { // writes in progress aren't cancelled, which would leave them in doubt
			group.Go(func() error { return appends[id].run(ctx) })
		}
	}
	return group.Wait()
}

// planImport checks a batch, and returns the append of each id and all tickets in their order.
func (s *Store) planImport(events []persistence.Event) (appends map[string]*appending, wanted []tickets.Ticket, err error) {
	appends = map[string]*appending{}
	for len(events) > 0 {
		id, epoch, count := events[0].PersistenceID, events[0].Epoch, 1
		for count < len(events) && events[count].PersistenceID == id && events[count].Epoch == epoch {
			count++
		}
		p := part{epoch, events[:count]}
		events = events[count:]
		if err := s.checkAppend(id, p.events); err != nil {
			return nil, nil, err
		}
		a := appends[id]
		if a == nil {
			// Unlike an entity, a copy doesn't claim an id before its first event. A wrong guess costs a retry.
			a = &appending{s: s, id: id, isNew: p.events[0].Seq == 1}
			appends[id] = a
		} else if _, err := a.headAfter().Append(id, epoch, p.events); err != nil { // the server checks only the first part
			return nil, nil, err
		}
		a.parts, wanted = append(a.parts, p), append(wanted, tickets.For(id, p.events))
	}
	return appends, wanted, nil
}
