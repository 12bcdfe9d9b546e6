package postgres

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// errUnconfirmed is the error for a commit whose wait for a synchronous standby was cancelled. The
// server reports such a commit as successful, with a warning. The writes are visible, but a
// failover may lose them. They are durable once a later transaction that writes to the WAL commits
// without the warning.
var errUnconfirmed = errors.New("the wait for the synchronous standby was cancelled, so a failover may lose the write; look at pg_stat_replication")

const unconfirmedKey = "troupe.unconfirmed"

// noteUnconfirmed marks conn if notice is the server's warning that the wait for a synchronous
// standby was cancelled. It checks which server routine raised the notice, because the text may be
// translated and the code is generic.
func noteUnconfirmed(conn *pgconn.PgConn, notice *pgconn.Notice) {
	if notice.Routine == "SyncRepWaitForLSN" {
		conn.CustomData()[unconfirmedKey] = true
	}
}

// confirmed runs commit and returns its error. If the commit succeeded, but the server warned that
// its wait for a synchronous standby was cancelled, confirmed returns errUnconfirmed.
func confirmed(conn *pgconn.PgConn, commit func() error) error {
	delete(conn.CustomData(), unconfirmedKey)
	err := commit()
	if err == nil && conn.CustomData()[unconfirmedKey] != nil {
		return errUnconfirmed
	}
	return err
}

const (
	// Each statement has to see the latest commits, whatever the database's default is.
	beginSQL = `BEGIN ISOLATION LEVEL READ COMMITTED`
	// readCommittedSQL does the same for the implicit transaction of a batch, and must be its first
	// statement. The setting ends with the transaction, so it is safe behind a pooler. BEGIN would
	// leave a failed batch's transaction open, and the pool would then discard the connection.
	readCommittedSQL = `SET transaction_isolation = 'read committed'`
	// warningsSQL enables warnings for the transaction, so that the store learns of a cancelled
	// wait for a synchronous standby.
	warningsSQL = `set_config('client_min_messages', 'warning', true)`
	// durableSQL makes the transaction's commit wait for the disk and the synchronous standbys, and
	// report if that wait is cancelled.
	durableSQL = warningsSQL + `,
		CASE WHEN current_setting('synchronous_commit') = 'off' THEN set_config('synchronous_commit', 'on', true) END`
	limitsSQL = `SELECT set_config('lock_timeout', $1, true), set_config('statement_timeout', $1, true),
		set_config('idle_in_transaction_session_timeout', $1, true), ` + durableSQL
	// asynchronousSQL lets the transaction commit without waiting for the disk or for standbys. It
	// is for writes that are irrelevant after a server restart or a failover.
	asynchronousSQL = `SELECT set_config('synchronous_commit', 'off', true)`
)

// queueBegin queues the start of a transaction that is limited by Config.Timeout and commits durably.
func queueBegin(b *pgx.Batch, cfg Config) {
	b.Queue(beginSQL)
	b.Queue(limitsSQL, strconv.FormatInt(cfg.timeout().Milliseconds(), 10))
}

// commitBatch runs the statements that queue adds as one transaction, in one round trip. If the
// server has become read-only, commitBatch reconnects and tries once more.
func commitBatch(ctx context.Context, pool *connPool, cfg Config, queue func(b *pgx.Batch)) error {
	return commitBatchOn(ctx, pool, pool.AcquireFunc, cfg, queue)
}

// commitBatchOn is like commitBatch, but obtains its connection from onConnection.
func commitBatchOn(ctx context.Context, pool *connPool, onConnection func(context.Context, func(*pgxpool.Conn) error) error,
	cfg Config, queue func(b *pgx.Batch)) error {
	send := func(conn *pgxpool.Conn) error {
		b := &pgx.Batch{}
		queueBegin(b, cfg)
		queue(b)
		b.Queue("COMMIT")
		return confirmed(conn.Conn().PgConn(), func() error { return conn.SendBatch(ctx, b).Close() })
	}
	attempt := func(ctx context.Context) error { return onConnection(ctx, send) }
	err := whileFull(ctx, pool, cfg, attempt)
	if code(err) == readOnlyTransaction {
		pool.Reset()
		err = whileFull(ctx, pool, cfg, attempt)
	}
	return err
}

// commitFunc runs work in a transaction and commits durably. Unlike commitBatch, it allows several
// round trips.
func commitFunc(ctx context.Context, conn *pgx.Conn, cfg Config, work func(tx pgx.Tx) error) error {
	return confirmed(conn.PgConn(), func() error {
		return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{BeginQuery: beginWithLimits(cfg)}, work)
	})
}

// beginWithLimits returns SQL that begins a transaction with the timeouts of cfg and a durable
// commit. It equals the statements of [queueBegin], as one string without parameters.
func beginWithLimits(cfg Config) string {
	return beginSQL + "; " + strings.ReplaceAll(limitsSQL, "$1", "'"+strconv.FormatInt(cfg.timeout().Milliseconds(), 10)+"'")
}
