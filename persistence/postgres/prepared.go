package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// unpreparedKey marks a connection whose server has forgotten a prepared statement.
const unpreparedKey = "troupe.unprepared"

// sendPrepared sends the batch that queue builds, which must only read. On a direct connection the server
// parses each statement once. Behind a pooler, the text is sent each time.
func sendPrepared(ctx context.Context, pool *pgxpool.Pool, queue func(b *pgx.Batch)) error {
	return pool.AcquireFunc(ctx, func(pooled *pgxpool.Conn) error {
		conn := pooled.Conn()
		err := sendOn(ctx, conn, queue)
		if code(err) != unknownPrepared && code(err) != duplicatePrepared {
			return err
		}
		// A pooler that passes on the server's process ID looks like a direct connection.
		conn.PgConn().CustomData()[unpreparedKey] = true
		if _, err := conn.PgConn().Exec(ctx, "ROLLBACK").ReadAll(); err != nil {
			return err
		}
		if err := conn.DeallocateAll(ctx); err != nil {
			return err
		}
		return sendOn(ctx, conn, queue)
	})
}

func sendOn(ctx context.Context, conn *pgx.Conn, queue func(b *pgx.Batch)) error {
	b := &pgx.Batch{}
	queue(b)
	if !sessionOf(conn).pooled && conn.PgConn().CustomData()[unpreparedKey] == nil {
		for _, q := range b.QueuedQueries {
			// With the text as its name, the driver uses the statement wherever the text occurs.
			if _, err := conn.Prepare(ctx, q.SQL, q.SQL); err != nil {
				return err
			}
		}
	}
	return conn.SendBatch(ctx, b).Close()
}
