package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/internal/purge"
	"github.com/troupe-go/troupe/persistence/internal/scan"
)

const (
	// unpurgedSQL is an expression that is true if the head h counts events as deleted whose rows
	// still exist, and NULL otherwise. It avoids EXISTS, for which the planner might read all
	// events.
	unpurgedSQL   = `CASE WHEN h.deleted_to > 0 THEN (SELECT true FROM @event e WHERE e.id = h.id AND e.seq = h.deleted_to) END`
	unfinishedSQL = `SELECT coalesce(array_agg(id) FILTER (WHERE ` + unpurgedSQL + `), '{}'), CASE WHEN count(*) = $2 THEN max(id) ELSE '' END
		FROM (SELECT id, deleted_to FROM @head WHERE id > $1 ORDER BY id LIMIT $2::bigint) h`
	markersSQL = `SELECT coalesce(array_agg(id), '{}'), CASE WHEN count(*) = $2 THEN max(id) ELSE '' END
		FROM (SELECT substr(m.id, length('` + purge.MarkerPrefix + `') + 1) AS id FROM @head m
			WHERE m.id > '` + purge.MarkerPrefix + `' || $1 AND m.id < '` + purge.MarkersEnd + `' ORDER BY m.id LIMIT $2::bigint) marked`
	// markSQL inserts or updates a marker, a special head that flags an unfinished deletion. The
	// marker records the last sequence number to delete, so that the final step of an earlier,
	// smaller deletion doesn't remove it.
	markSQL = `INSERT INTO @head (id, known_to, deleted_to, fence) VALUES ($1, 0, $2, $3)
		ON CONFLICT (id) DO UPDATE SET deleted_to = excluded.deleted_to`
	unmarkSQL = `DELETE FROM @head m WHERE id = $2 AND known_to = 0 AND deleted_to <= coalesce(
		(SELECT CASE WHEN ` + unpurgedSQL + ` THEN -1 ELSE h.deleted_to END FROM @head h WHERE h.id = $1), m.deleted_to)`
	mayRemoveHeadsSQL = `SELECT has_table_privilege('@head'::regclass, 'DELETE')`
	// purgeSQL removes the next rows of deleted events of the id $1 after sequence number $2, up to
	// $3 rows or about $4 bytes. It needs no lock on the head, because nobody writes to deleted
	// events. octet_length doesn't read the payload.
	purgeSQL = `WITH bounds AS MATERIALIZED (
			SELECT (SELECT seq FROM @event WHERE id = $1 AND seq > $2 ORDER BY seq LIMIT 1) AS first, deleted_to FROM @head WHERE id = $1),
		step AS MATERIALIZED (
			SELECT max(seq) AS last FROM bounds, LATERAL (
				SELECT seq, sum(octet_length(payload)) OVER (ORDER BY seq) - octet_length(payload) AS before FROM @event
				WHERE id = $1 AND seq BETWEEN first AND first + least(deleted_to - first, $3 - 1)) sized WHERE before < $4),
		removed AS (DELETE FROM @event WHERE id = $1 AND seq BETWEEN (SELECT first FROM bounds) AND (SELECT last FROM step))
		SELECT coalesce(last, 0), coalesce(last < (SELECT deleted_to FROM bounds), false) FROM step`
)

// DeleteTo implements [persistence.Journal]. A large deletion removes its rows in several short
// transactions; if the call is interrupted, the store removes the rest in the background. A
// recovery sees the deletion at once, but projections can read the events until their rows are
// removed.
func (s *Store) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	w := &write{id: id, deleteTo: seq, superseded: scan.IsSuperseded(ctx), decide: func(h persistence.Head) (persistence.Head, error) {
		return h.Delete(id, epoch, seq)
	}}
	err := s.write(ctx, 0, w)
	switch {
	case err == nil && w.unpurged:
		err = s.purger.FinishAfter(ctx, id, w.purgedTo)
	case errors.Is(err, persistence.ErrInDoubt):
		s.purger.Resume(id)
	}
	if err != nil {
		return fmt.Errorf("delete events: %w", err)
	}
	return nil
}

func (s *Store) purgeStep(ctx context.Context, id string, after uint64, most int) (last uint64, more bool, err error) {
	if s.closed.Load() {
		return 0, false, persistence.ErrClosed
	}
	limited, cancel := context.WithTimeout(ctx, s.cfg.timeout())
	defer cancel()
	err = commitBatch(limited, s.writing, s.cfg, func(b *pgx.Batch) {
		b.Queue(s.sql(purgeSQL), id, bounded(after), most, purge.StepBytes).QueryRow(func(row pgx.Row) error { return row.Scan(&last, &more) })
		if s.removesHeads {
			b.Queue(s.sql(unmarkSQL), id, purge.MarkerPrefix+id)
		}
	})
	if err != nil && ctx.Err() != nil {
		return 0, false, ctx.Err()
	}
	return last, more, explain(mapDeadline(err))
}

// finder returns a [purge.Finder] that runs query to find persistence ids with unfinished
// deletions.
func (s *Store) finder(query string) purge.Finder {
	return func(ctx context.Context, after string, most int) (ids []string, next string, err error) {
		// The journal has another owner, so this store can't delete.
		if s.metadata.check(s.metadata.id, s.cfg) != nil {
			return nil, "", nil
		}
		err = s.read(ctx, func(ctx context.Context) error {
			return s.readers.QueryRow(ctx, s.sql(query), after, most).Scan(&ids, &next)
		})
		return ids, next, err
	}
}

// removeHead deletes the head of id if unused returns true for it. It implements
// [purge.RemoveFunc].
func (s *Store) removeHead(ctx context.Context, id string, unused func(persistence.Head) bool) error {
	if err := s.health.err(); err != nil { // don't make Close wait for a server that is known to be failing
		return err
	}
	return s.write(ctx, 0, &write{id: id, decide: func(h persistence.Head) (persistence.Head, error) {
		if unused(h) {
			return persistence.Head{}, nil
		}
		return h, nil
	}})
}

// DeleteSnapshots implements [persistence.SnapshotStore]. Many snapshots are deleted in several
// transactions, oldest first.
func (s *Store) DeleteSnapshots(ctx context.Context, id string, fromSeq, toSeq uint64) error {
	fromSeq = max(fromSeq, scan.FirstSnapshot(ctx, id))
	for {
		w := &write{id: id, drop: &span{bounded(fromSeq), bounded(toSeq)}}
		if err := s.write(ctx, 0, w); err != nil {
			return fmt.Errorf("delete snapshots: %w", err)
		}
		if w.dropped < purge.StepSnapshots {
			return nil
		}
	}
}
