package sqltable

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"math"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/base/outage"
)

// DefaultIdleTimeout is the default of [Options.IdleTimeout].
const DefaultIdleTimeout = 10 * time.Second

// Options configure one transaction. SQLite ignores them.
type Options struct {
	// IdleTimeout is how long PostgreSQL waits for the next statement before it ends the transaction,
	// and so how long a node that has vanished keeps its locks. Default: what
	// [WithIdleTimeout] has put into the context, or else [DefaultIdleTimeout].
	IdleTimeout time.Duration
	// KeepIsolation runs the transaction at the database's default isolation level. Set it for
	// transactions that run user code. Default false: READ COMMITTED, which Troupe's own statements
	// assume.
	KeepIsolation bool
}

type idleTimeoutKey struct{}

// WithIdleTimeout returns a context that sets the default of [Options.IdleTimeout] to d. It is for
// callers that use a store through an interface, and so can't pass Options.
func WithIdleTimeout(ctx context.Context, d time.Duration) context.Context {
	return context.WithValue(ctx, idleTimeoutKey{}, d)
}

// Writer runs writes on one SQL database. In PostgreSQL it ensures that a successful write is on
// disk; the package comment lists all guarantees. The zero Writer is ready for use. A Writer is
// safe for concurrent use and must not be copied.
type Writer struct {
	postgres atomic.Pointer[bool]
	// unreplicated caches the server's settings from the last query that found no synchronous
	// standby.
	unreplicated atomic.Pointer[server]
}

// Postgres reports whether db is PostgreSQL and not SQLite. Only the first call asks the database.
func (w *Writer) Postgres(ctx context.Context, db *sql.DB) (bool, error) {
	if known := w.postgres.Load(); known != nil {
		return *known, nil
	}
	var n int
	if err := db.QueryRowContext(ctx, castSQL).Scan(&n); err != nil {
		if syntaxError(err) {
			err = fmt.Errorf("%w; Troupe has statements only for PostgreSQL and SQLite", err)
		}
		return false, err
	}
	postgres := n == 2
	w.postgres.Store(&postgres)
	return postgres, nil
}

// Transact runs work in a transaction, which is rolled back if work fails or panics. work runs at most
// once. After an error of the commit, the writes may or may not be stored.
func (w *Writer) Transact(ctx context.Context, db *sql.DB, opt Options, work func(tx *sql.Tx) error) error {
	postgres, err := w.Postgres(ctx, db)
	if err != nil {
		return err
	}
	if !postgres {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		return finish(tx, work)
	}
	// After a restart or a switchover, every connection of the pool may be dead or read-only.
	for left := db.Stats().OpenConnections; ; left-- {
		conn, err := db.Conn(ctx)
		if err != nil {
			return err
		}
		if began, err := transactOn(ctx, conn, opt, work); began || left == 0 || ctx.Err() != nil {
			return err
		}
	}
}

const beginSQL = `SELECT set_config('idle_in_transaction_session_timeout', $1, true),
	current_setting('transaction_read_only') = 'on', ` + replicatedSQL + `, ` + serverSQL + `, ` + durableSQL

var errReadOnly = errors.New("the server is read-only: name all servers in the URL and add target_session_attrs=read-write, so that new connections find the primary")

// transactOn runs a transaction in PostgreSQL, and releases conn. began reports whether work was
// called.
func transactOn(ctx context.Context, conn *sql.Conn, opt Options, work func(tx *sql.Tx) error) (began bool, err error) {
	defer func() { release(conn, err != nil && !began) }()
	level := sql.LevelReadCommitted
	if opt.KeepIsolation {
		level = sql.LevelDefault
	}
	tx, err := conn.BeginTx(ctx, &sql.TxOptions{Isolation: level})
	if err != nil {
		return false, err
	}
	inherited, _ := ctx.Value(idleTimeoutKey{}).(time.Duration)
	millis := min(max(cmp.Or(opt.IdleTimeout, inherited, DefaultIdleTimeout).Milliseconds(), 1), math.MaxInt32)
	var limit, serverID string
	var readOnly, replicated bool
	err = tx.QueryRowContext(ctx, beginSQL, strconv.FormatInt(millis, 10)).Scan(&limit, &readOnly, &replicated, &serverID, new(sql.NullString))
	if err == nil && readOnly {
		err = errReadOnly
	}
	if err != nil {
		_ = tx.Rollback() // the connection is discarded anyway
		return false, err
	}
	if err := finish(tx, work); err != nil || !replicated {
		return true, err
	}
	return true, awaitStandbys(ctx, conn, serverID)
}

// finish runs work and commits tx. It rolls back if work fails or panics.
func finish(tx *sql.Tx, work func(tx *sql.Tx) error) error {
	defer func() { _ = tx.Rollback() }() // without effect after a commit
	if err := work(tx); err != nil {
		return err
	}
	return tx.Commit()
}

// release returns conn to its pool or, if discard is true, closes it permanently.
func release(conn *sql.Conn, discard bool) {
	if discard {
		_ = conn.Raw(func(any) error { return driver.ErrBadConn })
	}
	_ = conn.Close()
}

// Exec runs one statement that writes, as a transaction of its own, and returns the number of rows that
// it changed. Without a synchronous standby that normally takes one round trip.
func (w *Writer) Exec(ctx context.Context, db *sql.DB, query string, args ...any) (rows int64, err error) {
	postgres, err := w.Postgres(ctx, db)
	if err != nil {
		return 0, err
	}
	if !postgres {
		return affected(db.ExecContext(ctx, query, args...))
	}
	conn, err := db.Conn(ctx)
	if err != nil {
		return 0, err
	}
	before, err := w.describe(ctx, conn)
	sent := err == nil && before.durable
	if sent {
		if rows, err = affected(conn.ExecContext(ctx, query, args...)); err == nil {
			defer release(conn, false)
			return rows, w.confirm(ctx, conn, before)
		}
	}
	release(conn, false)
	if state := outage.SQLState(err); sent && state != outage.SerializationFailure && state != outage.ReadOnlyTransaction && !errors.Is(err, driver.ErrBadConn) {
		return 0, err
	}
	// The statement wasn't sent, or failed without any effect. Fall back to Transact, which forces
	// a durable commit and READ COMMITTED, and replaces dead or read-only connections.
	err = w.Transact(ctx, db, Options{}, func(tx *sql.Tx) (err error) {
		rows, err = affected(tx.ExecContext(ctx, query, args...))
		return err
	})
	return rows, err
}

func affected(result sql.Result, err error) (int64, error) {
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}
