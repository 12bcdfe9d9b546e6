package cassandra

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/cql"
	"github.com/troupe-go/troupe/persistence/cassandra/internal/tickets"
	"github.com/troupe-go/troupe/persistence/storekit"
)

const (
	raiseDeletedCQL = `UPDATE @history SET deleted = ?, deleted_commit = ?, deleted_index = ?, fence = ? WHERE id = ?
		IF fence <= ? AND highest >= ? AND deleted = ?`
	// deleteEventsCQL deletes an id's events up to a sequence number. The range has no lower bound,
	// so its Cassandra tombstone supersedes those of earlier deletions.
	deleteEventsCQL = `DELETE FROM @history WHERE id = ? AND section = 0 AND seq <= ?`
)

// DeleteTo implements [persistence.Journal]. The bytes of the events stay in the servers' files
// until those are compacted.
func (s *Store) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	return annotate("delete", s.change(ctx, id, func() error { return s.deleteTo(ctx, id, epoch, seq) }))
}

func (s *Store) deleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	if err := s.journal.raiseStamp(ctx, epoch.Cluster); err != nil {
		return err
	}
	return s.swapUntilApplied(id, func() (cql.Outcome, error) { return s.tryDeletion(ctx, id, epoch, seq) })
}

func (s *Store) tryDeletion(ctx context.Context, id string, epoch actor.Epoch, seq uint64) (cql.Outcome, error) {
	h, err := s.readHeadSerially(ctx, id)
	if err != nil {
		return 0, err
	}
	next, err := h.Delete(id, epoch, seq)
	switch {
	case err != nil:
		return 0, err
	case next == h.Head:
		return cql.Applied, nil
	case next.DeletedTo == h.DeletedTo:
		return cql.Applied, s.confirm(ctx, id, epoch)
	}
	var newest persistence.Offset
	if !storekit.Superseded(ctx) {
		if newest, err = s.readOffset(ctx, id, next.DeletedTo); err != nil {
			return 0, err
		}
	}
	return s.db.Swap(ctx, raiseDeleted(id, h, next, newest), cql.New(deleteEventsCQL, id, int64(next.DeletedTo)), cql.New(frontRowCQL, id))
}

func raiseDeleted(id string, h tickets.Head, next persistence.Head, newest persistence.Offset) cql.Statement {
	fence, to := encodeEpoch(next.Fence), int64(next.DeletedTo)
	return cql.New(raiseDeletedCQL, to, int64(newest.Commit), int64(newest.Index), fence, id, fence, to, nullIfZero(h.DeletedTo))
}

// nullIfZero returns count as a CQL argument, with null for 0. Counter-like columns are null until
// their first update, so conditions must compare them with null.
func nullIfZero(count uint64) any {
	if count == 0 {
		return nil
	}
	return int64(count)
}
