package cassandra

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
)

// maxImportEvents is the maximum number of events in one batch of Import. They may all belong to
// one id, so that many must fit into one conditional write.
const maxImportEvents = 1000

// Import appends events of any number of persistence ids, so that readers receive them in the given
// order. Different ids are written concurrently. Each event must have its PersistenceID and Epoch
// set. Import makes the same checks and returns the same errors as [Store.Append]. Package
// persistence/repair uses it to copy journals.
//
// Import isn't atomic. It works in batches of up to 1,000 events, and finishes the current batch if
// ctx is cancelled. After any other failure, each id has all of its events of that batch or none.
// If this process stalls for so long that a reader stops waiting for it, the batch's unwritten
// events are ordered after the written ones.
func (s *Store) Import(ctx context.Context, events []persistence.Event) error {
	if err := s.beginWrite(ctx); err != nil {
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

// importBatchSize returns the number of events, at least one, from the start of events that fit
// into one batch.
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

// importBatch stores one batch of events. It first writes their tickets, the records through which
// readers find events, and so fixes their offsets in the given order. Each id's events can then be
// stored with one write, concurrently with the other ids.
func (s *Store) importBatch(ctx context.Context, events []persistence.Event) error {
	appends, wanted, err := s.planImport(events)
	if err != nil {
		return err
	}
	waiting, cancel := s.waitContext(ctx)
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

// planImport validates a batch of events. It returns one append for each persistence id, and the
// tickets: records that are stored before the events, and lead readers to them in their original
// order.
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
			// Unlike an entity, a copy doesn't claim an id before its first event. A wrong guess
			// costs a retry.
			a = &appending{s: s, id: id, isNew: p.events[0].Seq == 1}
			appends[id] = a
		} else if _, err := a.headAfter().Append(id, epoch, p.events); err != nil { // the server checks only the first part
			return nil, nil, err
		}
		a.parts, wanted = append(a.parts, p), append(wanted, tickets.For(id, p.events))
	}
	return appends, wanted, nil
}
