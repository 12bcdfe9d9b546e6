package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/troupe-go/troupe/persistence/internal/scan"
)

// openHistory checks the journal's owner during Open, and returns the journal's metadata. If a new
// range of event positions is needed (see beginEra), openHistory starts it only in a new journal.
// Otherwise it leaves that to the first write, because the journal may be a replica that is still
// receiving events from the original.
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

// beginEra starts a new era, a fresh range of event positions, if the server may have been
// restarted, replaced or restored. The new positions exceed all earlier ones, including those of
// events lost in a restore or failover; see migration 6. On a read-only server it does nothing.
//
// The whole transaction is sent at once, so the server can finish it and release its locks even if
// this process freezes. No standby needs to confirm the transaction, because a promoted standby
// begins its own era.
func beginEra(ctx context.Context, conn *pgx.Conn, cfg Config) error {
	b := &pgx.Batch{}
	queueBegin(b, cfg)
	b.Queue(qualify("SELECT @begin_era()", cfg.schema()))
	b.Queue("COMMIT")
	return conn.SendBatch(ctx, b).Close() // the pool discards a connection that is left in a transaction
}

// lostSQL returns the lowest of the transaction positions in $1 whose events have disappeared, or
// 0. It ignores a position if a recorded deletion in the corresponding slice ($2) may have removed
// the events deliberately.
const lostSQL = `SELECT coalesce(min(w.tx), 0) FROM unnest($1::bigint[], $2::int[]) AS w(tx, slice)
	WHERE CASE WHEN EXISTS (SELECT FROM @event e WHERE e.tx = w.tx OFFSET 0) THEN false
		ELSE NOT EXISTS (SELECT FROM @deletion d WHERE d.tx >= w.tx AND d.slice = w.slice OFFSET 0) END`

// lost implements paging.Source.Lost. witnesses are events that a reader has already handled. lost
// returns the position of the first one that the journal has lost, for example in a failover, or 0.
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

// queueSuperseded adds a statement to b that lists the ids for which writes delete only old
// versions of a durable state. The trigger that records deletions flags them, so that they aren't
// reported to readers as missed events.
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
