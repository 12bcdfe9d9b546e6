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
	// unpurgedSQL is true if the deletion in the head h is unfinished, and otherwise NULL. With EXISTS, the
	// planner might read all events.
	unpurgedSQL   = `CASE WHEN h.deleted_to > 0 THEN (SELECT true FROM @event e WHERE e.id = h.id AND e.seq = h.deleted_to) END`
	unfinishedSQL = `SELECT coalesce(array_agg(id) FILTER (WHERE ` + unpurgedSQL + `), '{}'), CASE WHEN count(*) = $2 THEN max(id) ELSE '' END
		FROM (SELECT id, deleted_to FROM @head WHERE id > $1 ORDER BY id LIMIT $2::bigint) h`
	// purgeSQL needs no lock on the head, because nobody writes to deleted events. octet_length doesn't read the payload.
	purgeSQL = `WITH bounds AS MATERIALIZED (
			SELECT (SELECT seq FROM @event WHERE id = $1 AND seq > $2 ORDER BY seq LIMIT 1) AS first, deleted_to FROM @head WHERE id = $1),
		step AS MATERIALIZED (
			SELECT max(seq) AS last FROM bounds, LATERAL (
				SELECT seq, sum(octet_length(payload)) OVER (ORDER BY seq) - octet_length(payload) AS before FROM @event
				WHERE id = $1 AND seq BETWEEN first AND first + least(deleted_to - first, $3 - 1)) sized WHERE before < $4),
		removed AS (DELETE FROM @event WHERE id = $1 AND seq BETWEEN (SELECT first FROM bounds) AND (SELECT last FROM step))
		SELECT coalesce(last, 0), coalesce(last < (SELECT deleted_to FROM bounds), false) FROM step`
)

// DeleteTo implements [persistence.EventWriter]. The rows of a large deletion are removed in short
// transactions of their own. If that is interrupted, the store finishes it in the background.
// A recovery sees the deletion at once, but projections can read the rows until they are removed.
func (s *Store) DeleteTo(ctx context.Context, id string, epoch actor.Epoch, seq uint64) error {
	w := &write{id: id, deleteTo: seq, superseded: scan.IsSuperseded(ctx), decide: func(h persistence.Head) (persistence.Head, error) {
		return h.Delete(id, epoch, seq)
	}}
	err := s.write(ctx, 0, w)
	switch {
	case err == nil && w.unpurged:
		err = s.purger.Finish(ctx, id)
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
	})
	if err != nil && ctx.Err() != nil {
		return 0, false, ctx.Err()
	}
	return last, more, explain(mapDeadline(err))
}

func (s *Store) unfinished(ctx context.Context, after string, most int) (ids []string, next string, err error) {
	if s.metadata.check(s.metadata.id, s.cfg) != nil { // the store may only read
		return nil, "", nil
	}
	err = s.read(ctx, func(ctx context.Context) error {
		return s.readers.QueryRow(ctx, s.sql(unfinishedSQL), after, most).Scan(&ids, &next)
	})
	return ids, next, err
}

// DeleteSnapshots implements [persistence.SnapshotStore]. Many snapshots are deleted in several
// transactions, oldest first.
func (s *Store) DeleteSnapshots(ctx context.Context, id string, fromSeq, toSeq uint64) error {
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
