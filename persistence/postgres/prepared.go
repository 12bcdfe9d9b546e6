package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// unpreparedKey is a key in a connection's CustomData. It disables prepared statements after the
// server has lost track of one, as happens behind a pooler.
const unpreparedKey = "troupe.unprepared"

// send executes b on conn. It uses prepared statements on a direct connection, and sends the SQL
// text each time behind a pooler. If the error satisfies [isPreparedMismatch], send has rolled the
// transaction back, and the caller can retry it.
func send(ctx context.Context, conn *pgx.Conn, b *pgx.Batch) error {
	useArrayCodecs(conn.TypeMap())
	err := prepare(ctx, conn, b)
	if err == nil {
		err = conn.SendBatch(ctx, b).Close()
	}
	if isPreparedMismatch(err) { // a pooler that passes on the server's process ID looks like a direct connection
		conn.PgConn().CustomData()[unpreparedKey] = true
		if _, failed := conn.PgConn().Exec(ctx, "ROLLBACK").ReadAll(); failed != nil || conn.DeallocateAll(ctx) != nil {
			_ = conn.Close(ctx)
		}
	}
	return err
}

func prepare(ctx context.Context, conn *pgx.Conn, b *pgx.Batch) error {
	if sessionOf(conn).pooled || conn.PgConn().CustomData()[unpreparedKey] != nil {
		return nil
	}
	for _, q := range b.QueuedQueries {
		// With the text as its name, the driver uses the statement wherever the text occurs.
		if _, err := conn.Prepare(ctx, q.SQL, q.SQL); err != nil {
			return err
		}
	}
	return nil
}

// isPreparedMismatch reports whether err means that the server and the client disagree about which
// statements are prepared.
func isPreparedMismatch(err error) bool {
	return code(err) == unknownPrepared || code(err) == duplicatePrepared
}

// sendPrepared executes the batch that queue builds on a connection from pool. It retries once if
// the server has lost track of a prepared statement. The batch must only read.
func sendPrepared(ctx context.Context, pool *connPool, queue func(b *pgx.Batch)) error {
	return pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) (err error) {
		for range 2 {
			b := &pgx.Batch{}
			queue(b)
			if err = send(ctx, conn.Conn(), b); !isPreparedMismatch(err) {
				break
			}
		}
		return err
	})
}
