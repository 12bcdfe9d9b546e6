package sqlite

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/groupcommit"
)

// Import atomically appends events that may belong to different persistence ids. Readers of the
// journal see them in the given order. Each event must have its PersistenceID and Epoch set. Import
// makes the same checks and returns the same errors as [Store.Append]. Package persistence/repair
// uses it to copy journals.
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
		// The writer commits its batch even if this write is rejected, so check all events before
		// storing any.
		err := tx.checkImport(events)
		for i := 0; err == nil && i < len(writes); i++ {
			err = writes[i](tx)
		}
		return err
	})
}

// checkImport checks the sequence numbers and epochs of events against their heads, without
// writing. It returns the first error.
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
