package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// openHistory is checkOwner for Open. It begins an era only in a new journal, and otherwise leaves that to the first
// write: the journal may be a copy that still receives the events of its original.
func openHistory(ctx context.Context, conn *pgx.Conn, cfg Config) (metadata, error) {
	s, err := checkOwner(ctx, conn, cfg)
	if err != nil {
		return s, err
	}
	var lasting, unused bool
	const stateSQL = "SELECT lasting, issued = 0 FROM @history(0)"
	switch err := conn.QueryRow(ctx, qualify(stateSQL, cfg.schema())).Scan(&lasting, &unused); {
	case err != nil || lasting:
		return s, err
	case unused:
		return s, beginEra(ctx, conn, cfg)
	}
	s.started = time.Time{}
	return s, nil
}

// beginEra makes sure that the positions of new events follow all that the journal has ever issued, even
// in a part of its history that a restore or a failover has lost; see migration 6. On a read-only server
// it does nothing. The transaction is a single round trip, so a process that freezes holds no lock. An era
// needs no confirmation by a standby: a promoted standby begins its own.
func beginEra(ctx context.Context, conn *pgx.Conn, cfg Config) error {
	b := &pgx.Batch{}
	queueBegin(b, cfg)
	b.Queue(qualify("SELECT @begin_era()", cfg.schema()))
	b.Queue("COMMIT")
	return conn.SendBatch(ctx, b).Close() // the pool discards a connection that is left in a transaction
}

// lostSQL finds a transaction without events. A later deletion in the slice of its event may explain that.
const lostSQL = `SELECT coalesce(min(w.tx), 0) FROM unnest($1::bigint[], $2::int[]) AS w(tx, slice)
	WHERE CASE WHEN EXISTS (SELECT FROM @event e WHERE e.tx = w.tx OFFSET 0) THEN false
		ELSE NOT EXISTS (SELECT FROM @deletion d WHERE d.tx >= w.tx AND d.slice = w.slice OFFSET 0) END`

// lost is paging.Source.Lost.
func (s *Store) lost(ctx context.Context, witnesses []scan.Witness) (commit uint64, err error) {
	commits, slices := make([]int64, len(witnesses)), make([]int, len(witnesses))
	for i, w := range witnesses {
		commits[i], slices[i] = signed(w.Commit), w.Slice
	}
	err = s.read(ctx, func(ctx context.Context) error {
		return sendPrepared(ctx, s.readers, func(b *pgx.Batch) {
			b.Queue(beginReadSQL)
			b.Queue(byIndexSQL, genericPlan)
			b.Queue(s.sql(lostSQL), commits, slices).QueryRow(func(row pgx.Row) error { return row.Scan(&commit) })
			b.Queue("COMMIT")
		})
	})
	return commit, err
}

// queueSuperseded tells the trigger that records deletions which ids have a durable state.
func queueSuperseded(b *pgx.Batch, writes []*write) {
	var ids []string
	for _, w := range writes {
		if w.superseded {
			ids = append(ids, w.id)
		}
	}
	if len(ids) > 0 {
		b.Queue("SELECT set_config('troupe_deletion.superseded', $1::text[]::text, true)", ids)
	}
}
