package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5/pgtype"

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
	var batch []*request
	var writes []*write
	for run := range groupcommit.Runs(events) {
		w, _, err := appending(run[0].PersistenceID, run[0].Epoch, run)
		if err != nil {
			return err
		}
		batch, writes = append(batch, &request{Write: w}), append(writes, w)
	}
	if s.closed.Load() {
		return persistence.ErrClosed
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	// As for other writes, the caller's context doesn't interrupt a transaction.
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.cfg.timeout())
	defer cancel()
	// The store's writers would reorder the events, so use a temporary writer. It caches no heads,
	// and therefore needs no row in the writer table.
	w := &writer{cfg: s.cfg, metadata: s.metadata, pool: s.writing, readers: s.readers, rowID: pgtype.UUID{Valid: true}}
	tx, release, err := w.begin(limited, batch)
	if err != nil {
		return explain(mapDeadline(err))
	}
	defer release()
	for _, write := range writes {
		err = errLocked
		if !tx.heads[write.id].locked {
			err = tx.apply(write)
		}
		if err != nil {
			tx.rollback()
			return err
		}
	}
	switch err := tx.commit(limited, writes); {
	case unanswered(err):
		return fmt.Errorf("%w: %v", persistence.ErrInDoubt, err)
	case err != nil:
		tx.rollback()
		return explain(err)
	}
	s.committed.Tell()
	return nil
}
