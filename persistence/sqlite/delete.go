package sqlite

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/purge"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

const (
	hasEventSQL   = `SELECT EXISTS (SELECT 1 FROM event WHERE head = ? AND seq = ?)`
	unfinishedSQL = `SELECT id, deleted_to > 0 AND EXISTS (SELECT 1 FROM event WHERE head = key AND seq = deleted_to)
		FROM head WHERE id > ? ORDER BY id LIMIT ?`
	markersSQL = `SELECT substr(id, length('` + purge.MarkerPrefix + `') + 1), true FROM head
		WHERE id > '` + purge.MarkerPrefix + `' || ? AND id < '` + purge.MarkersEnd + `' ORDER BY id LIMIT ?`
	markSQL          = `INSERT OR IGNORE INTO head (id, highest, deleted_to, fence) VALUES (?, 0, 0, zeroblob(24))`
	removeHeadSQL    = `DELETE FROM head WHERE id = ? AND highest = 0 AND NOT EXISTS (SELECT 1 FROM snapshot WHERE head = key)`
	dropSnapshotsSQL = `DELETE FROM snapshot WHERE rowid IN (SELECT rowid FROM snapshot
		WHERE head = (SELECT key FROM head WHERE id = ?) AND seq BETWEEN ? AND ? ORDER BY seq LIMIT ?)`
	// stepSQL returns the sequence number up to which the next step of a large deletion removes
	// events, given limits on rows and bytes. It returns 0 if none remain. The function length
	// doesn't read the payload.
	stepSQL = `SELECT coalesce(max(seq), 0) FROM (SELECT seq, sum(size) OVER (ORDER BY seq) - size AS earlier FROM
		(SELECT seq, length(payload) AS size FROM event WHERE head = ? AND seq <= ? ORDER BY seq LIMIT ?)) WHERE earlier < ?`
)

// DeleteTo implements [persistence.Journal]. A large deletion removes its rows in several short
// transactions; if the call is interrupted, the store removes the rest in the background. A
// recovery sees the deletion at once, but projections can read the events until their rows are
// removed.
func (s *Store) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	var unpurged bool
	err := s.write(ctx, id, 0, func(tx *transaction) (err error) {
		if unpurged, err = tx.unpurged(id); err != nil {
			return err
		}
		return tx.onHead(id, func(h persistence.Head) (persistence.Head, error) {
			next, err := h.Delete(id, epoch, seq)
			unpurged = unpurged || err == nil && !tx.budget.Take(next.DeletedTo-h.DeletedTo)
			return next, err
		}, func(key int64) error {
			if unpurged {
				return tx.mark(id)
			}
			return tx.deleteVersions(key, bounded(seq), id, scan.IsSuperseded(ctx))
		})
	})
	switch {
	case err == nil && unpurged:
		err = s.purger.Finish(ctx, id)
	case errors.Is(err, persistence.ErrInDoubt):
		s.purger.Resume(id)
	}
	if err != nil {
		return fmt.Errorf("delete: %w", err)
	}
	return nil
}

// mark inserts a marker row which records that the rows of the deleted events of id are yet to be
// removed, so that the removal can resume after a crash. It also flushes the transaction's buffered
// rows.
func (tx *transaction) mark(id string) error {
	if _, err := tx.conn.ExecContext(context.Background(), markSQL, purge.MarkerPrefix+id); err != nil {
		return err
	}
	return tx.flush() // a later write of this transaction may look for the rows
}

// removeHead deletes the head of id if unused returns true for it. It implements
// [purge.RemoveFunc].
func (s *Store) removeHead(ctx context.Context, id string, unused func(persistence.Head) bool) error {
	return s.write(ctx, id, 0, func(tx *transaction) error {
		row, known, err := tx.head(id)
		if err != nil || !known || !unused(row.head) {
			return err
		}
		if err := tx.flush(); err != nil { // a buffered update would later insert the head again
			return err
		}
		delete(tx.heads, id)
		return tx.exec(tx.removeHead, id)
	})
}

// unpurged reports whether id has deleted events whose rows haven't been removed yet.
func (tx *transaction) unpurged(id string) (unpurged bool, err error) {
	row, known, err := tx.head(id)
	if err != nil || !known {
		return false, err
	}
	tx.heads[id] = row // so that the write doesn't read it again
	if row.head.DeletedTo == 0 {
		return false, nil
	}
	err = tx.hasEvent.QueryRowContext(context.Background(), row.key, bounded(row.head.DeletedTo)).Scan(&unpurged)
	return unpurged, err
}

// purgeStep implements purge.Store.Step. It removes the next rows of deleted events of id; the
// parameter most limits their number. It returns the last sequence number removed, and whether more
// remain. It needs no starting point, because SQLite leaves no dead rows to skip.
func (s *Store) purgeStep(ctx context.Context, id string, _ uint64, most int) (uint64, bool, error) {
	var last, deletedTo uint64
	err := s.write(ctx, id, maxBatchBytes, func(tx *transaction) error {
		row, _, err := tx.head(id)
		if err != nil {
			return err
		}
		deletedTo = row.head.DeletedTo
		if err := tx.conn.QueryRowContext(context.Background(), stepSQL, row.key, bounded(deletedTo), most, purge.StepBytes).Scan(&last); err != nil {
			return err
		}
		if err := tx.recordStep(row.key, bounded(last), id); err != nil {
			return err
		}
		if err := tx.deleteEvents(row.key, bounded(last)); err != nil || last > 0 && last < deletedTo {
			return err
		}
		return tx.exec(tx.removeHead, purge.MarkerPrefix+id)
	})
	if err != nil {
		return 0, false, err
	}
	return last, last > 0 && last < deletedTo, nil
}

// finder returns a [purge.Finder] that runs query to find unfinished deletions. Each result row
// must hold a persistence id and a boolean that is true if its deletion is unfinished.
func (s *Store) finder(query string) purge.Finder {
	return func(ctx context.Context, after string, most int) ([]string, string, error) {
		return s.unfinished(ctx, query, after, most)
	}
}

func (s *Store) unfinished(ctx context.Context, query, after string, most int) (ids []string, next string, err error) {
	if err := s.begin(ctx); err != nil {
		return nil, "", err
	}
	rows, err := s.readers.query(ctx, query, after, most)
	if err != nil {
		return nil, "", s.readError(ctx, err)
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for ; rows.Next(); most-- {
		var unpurged bool
		if err := rows.Scan(&next, &unpurged); err != nil {
			return nil, "", s.readError(ctx, err)
		}
		if unpurged {
			ids = append(ids, next)
		}
	}
	if most > 0 {
		next = ""
	}
	return ids, next, s.readError(ctx, rows.Err())
}

// DeleteSnapshots implements [persistence.SnapshotStore]. Many snapshots are deleted in several
// transactions, oldest first.
func (s *Store) DeleteSnapshots(ctx context.Context, id string, fromSeq, toSeq uint64) error {
	for deleted := int64(purge.StepSnapshots); deleted == purge.StepSnapshots; {
		err := s.write(ctx, id, 0, func(tx *transaction) error {
			result, err := tx.deleteSnapshots.ExecContext(context.Background(), id, bounded(fromSeq), bounded(toSeq), purge.StepSnapshots)
			if err == nil {
				deleted, err = result.RowsAffected()
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("delete snapshots: %w", err)
		}
	}
	return nil
}
