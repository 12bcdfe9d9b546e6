package sqlite

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/groupcommit"
)

// Import appends events of any persistence ids in one transaction, so that readers get them in the
// given order. Each event has its PersistenceID and Epoch, and is checked as by [Store.Append], whose
// errors Import returns. All events are stored, or none. Package persistence/repair copies journals with it.
func (s *Store) Import(ctx context.Context, events []persistence.Event) error {
	if err := s.importEvents(ctx, events); err != nil {
		return fmt.Errorf("import: %w", err)
	}
	return nil
}

func (s *Store) importEvents(ctx context.Context, events []persistence.Event) error {
	if len(events) == 0 {
		return s.begin(ctx)
	}
	var writes []func(tx *transaction) error
	total := 0
	for run := range groupcommit.Runs(events) {
		write, size, err := appending(run[0].PersistenceID, run[0].Epoch, run)
		if err != nil {
			return err
		}
		writes, total = append(writes, write), total+size
	}
	return s.write(ctx, events[0].PersistenceID, total, func(tx *transaction) error {
		// A refusal doesn't roll the transaction back, so it must come before the first write.
		err := tx.checkImport(events)
		for i := 0; err == nil && i < len(writes); i++ {
			err = writes[i](tx)
		}
		return err
	})
}

// checkImport returns the first refusal of the events, and changes nothing.
func (tx *transaction) checkImport(events []persistence.Event) error {
	heads := map[string]persistence.Head{}
	for run := range groupcommit.Runs(events) {
		id := run[0].PersistenceID
		head, seen := heads[id]
		if !seen {
			row, _, err := tx.head(id)
			if err != nil {
				return err
			}
			head = row.head
		}
		next, err := head.Append(id, run[0].Epoch, run)
		if err != nil {
			return err
		}
		heads[id] = next
	}
	return nil
}
