package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// unpreparedKey marks a connection whose server has forgotten a prepared statement.
const unpreparedKey = "troupe.unprepared"

// send sends a batch. On a direct connection the server parses each statement once. Behind a pooler, the
// text is sent each time. If the error is [forgotten], the transaction is rolled back and can be repeated.
func send(ctx context.Context, conn *pgx.Conn, b *pgx.Batch) error {
	useArrayCodecs(conn.TypeMap())
	err := prepare(ctx, conn, b)
	if err == nil {
		err = conn.SendBatch(ctx, b).Close()
	}
	if forgotten(err) { // a pooler that passes on the server's process ID looks like a direct connection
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

// forgotten reports whether the server and the connection disagree about the prepared statements.
func forgotten(err error) bool { return code(err) == unknownPrepared || code(err) == duplicatePrepared }

// sendPrepared sends the batch that queue builds, which must only read.
func sendPrepared(ctx context.Context, pool *connPool, queue func(b *pgx.Batch)) error {
	return pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) (err error) {
		for range 2 {
			b := &pgx.Batch{}
			queue(b)
			if err = send(ctx, conn.Conn(), b); !forgotten(err) {
				break
			}
		}
		return err
	})
}
