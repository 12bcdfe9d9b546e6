package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// Writers are enlisted and dismissed in transactions of their own, each within one round trip: nobody may
// have to wait for a process that has frozen with such a row locked. A writer never holds two connections,
// because behind a pooler all writers could wait for their second one.
const (
	// Rows of writers that have ended are left behind. One that is still used is missed at
	// its next call, and replaced.
	enlistSQL = `WITH old AS (DELETE FROM @writer WHERE id IN
			(SELECT id FROM @writer WHERE since < now() - interval '1 day' FOR UPDATE SKIP LOCKED))
		INSERT INTO @writer DEFAULT VALUES RETURNING id`
	// revokeSQL waits 100 ms for appends that are under way; dismissIdleSQL passes their writers over.
	revokeSQL      = `SELECT @dismiss($1)`
	dismissIdleSQL = `DELETE FROM @writer WHERE id IN (SELECT id FROM @writer WHERE id = ANY ($1) FOR UPDATE SKIP LOCKED)`
	// revokeAllSQL leaves only the heartbeats, see maintenance.
	revokeAllSQL = `DELETE FROM @writer WHERE server <> '-infinity'`
)

// queueSeparately queues a statement about writers as a transaction of its own. The commit needn't wait: the rows
// of writers are void after a restart, and whatever relies on the statement is later in the WAL.
func (w *writer) queueSeparately(b *pgx.Batch, sql string, args ...any) *pgx.QueuedQuery {
	b.Queue(beginSQL)
	b.Queue(asynchronousSQL)
	queued := b.Queue(qualify(sql, w.cfg.schema()), args...)
	b.Queue("COMMIT")
	return queued
}

// open begins a transaction in which nobody else has claims to the heads of ids. A head whose claim
// couldn't be ended counts as locked.
func (w *writer) open(ctx context.Context, conn *pgx.Conn, ids []string) (*transaction, error) {
	w.claims.forget(ids)
	if !w.rowID.Valid {
		var row pgtype.UUID
		b := &pgx.Batch{}
		w.queueSeparately(b, enlistSQL).QueryRow(func(r pgx.Row) error { return r.Scan(&row) })
		if err := send(ctx, conn, b); err != nil {
			return nil, err
		}
		w.rowID = row
	}
	tx, err := begin(ctx, conn, &pgx.Batch{}, w.cfg, w.rowID, ids)
	if err != nil || len(tx.former) == 0 {
		return tx, err
	}
	if former := tx.otherClaimants(); len(former) > 0 {
		tx, err = w.revoke(ctx, tx, revokeSQL, former)
		if code(err) == lockNotAvailable { // one of their appends hangs in the server
			tx.rollback()
			tx, err = w.revoke(ctx, tx, dismissIdleSQL, former)
		}
	}
	for _, h := range tx.heads {
		h.locked = h.locked || slices.Contains(tx.former, h.writer)
	}
	return tx, err
}

// revoke rolls tx back, ends the claims of former writers with a statement, and begins the transaction
// again. That is one round trip, so the former writers have hardly any time to renew their claims.
func (w *writer) revoke(ctx context.Context, tx *transaction, sql string, former []pgtype.UUID) (*transaction, error) {
	b := &pgx.Batch{}
	if tx.conn.PgConn().TxStatus() != 'I' {
		b.Queue("ROLLBACK")
	}
	w.queueSeparately(b, sql, former)
	return begin(ctx, tx.conn, b, w.cfg, w.rowID, tx.ids)
}

// otherClaimants returns the other writers with claims to heads that tx has locked.
func (tx *transaction) otherClaimants() (rivals []pgtype.UUID) {
	for _, h := range tx.heads {
		if slices.Contains(tx.former, h.writer) && !slices.Contains(rivals, h.writer) {
			rivals = append(rivals, h.writer)
		}
	}
	return rivals
}
