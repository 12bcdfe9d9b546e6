package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// These statements insert and delete rows of the writer table. Deleting a writer's row invalidates
// its cached heads. A writer runs them as separate transactions of one round trip, so that a frozen
// process can't keep such a row locked. It uses the connection that it already has: behind a
// pooler, all writers could deadlock waiting for a second one.
const (
	// enlistSQL inserts a row for a new writer. It also deletes rows older than a day, because
	// stopped writers leave theirs behind. A running writer whose row is deleted notices that at
	// its next append, and inserts a new one.
	enlistSQL = `WITH old AS (DELETE FROM @writer WHERE id IN
			(SELECT id FROM @writer WHERE since < now() - interval '1 day' FOR UPDATE SKIP LOCKED))
		INSERT INTO @writer DEFAULT VALUES RETURNING id`
	// revokeSQL deletes the rows of the writers in $1, waiting up to 100 ms for their appends in
	// progress. dismissIdleSQL doesn't wait, and skips the writers that are appending.
	revokeSQL      = `SELECT @dismiss($1)`
	dismissIdleSQL = `DELETE FROM @writer WHERE id IN (SELECT id FROM @writer WHERE id = ANY ($1) FOR UPDATE SKIP LOCKED)`
	// revokeAllSQL deletes the rows of all writers, which invalidates their cached heads. It keeps
	// the heartbeat rows; see heartbeatSQL.
	revokeAllSQL = `DELETE FROM @writer WHERE server <> '-infinity'`
)

// queueSeparately adds sql, a change to the writer table, to b as a separate transaction. That
// transaction commits asynchronously, which is safe: a server restart invalidates all writer rows
// anyway, and any commit that relies on the change follows it in the WAL.
func (w *writer) queueSeparately(b *pgx.Batch, sql string, args ...any) *pgx.QueuedQuery {
	b.Queue(beginSQL)
	b.Queue(asynchronousSQL)
	queued := b.Queue(qualify(sql, w.cfg.schema()), args...)
	b.Queue("COMMIT")
	return queued
}

// open begins a transaction and locks the heads of ids. If other writers have cached any of these
// heads, open revokes their right to append by deleting their rows in the writer table. A head for
// which that fails is marked as locked by another transaction.
func (w *writer) open(ctx context.Context, conn *pgx.Conn, ids []string) (*transaction, error) {
	// The transaction may change these heads, so cache them again only after it has committed.
	w.cache.forget(ids)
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
	if former := tx.otherWriters(); len(former) > 0 {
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

// revoke rolls tx back, runs sql to delete the rows of the writers in former, and begins a new
// transaction for the same ids. It does all this in one round trip, so those writers have almost no
// time to take the heads back.
func (w *writer) revoke(ctx context.Context, tx *transaction, sql string, former []pgtype.UUID) (*transaction, error) {
	b := &pgx.Batch{}
	if tx.conn.PgConn().TxStatus() != 'I' {
		b.Queue("ROLLBACK")
	}
	w.queueSeparately(b, sql, former)
	return begin(ctx, tx.conn, b, w.cfg, w.rowID, tx.ids)
}

// otherWriters returns the ids of other writers that may have cached a head that tx has locked.
func (tx *transaction) otherWriters() (rivals []pgtype.UUID) {
	for _, h := range tx.heads {
		if slices.Contains(tx.former, h.writer) && !slices.Contains(rivals, h.writer) {
			rivals = append(rivals, h.writer)
		}
	}
	return rivals
}
