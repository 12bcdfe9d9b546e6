package sqltable

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/outage"
)

// ErrDialect means that a database has answered, but doesn't understand Troupe's statements.
var ErrDialect = errors.New("the SQL database is neither PostgreSQL nor SQLite, and Troupe has statements only for those")

const (
	// castSQL returns 2 in PostgreSQL, which rounds, and 1 in SQLite, which truncates. A function
	// that only one of them has would leave an error in the other's log.
	castSQL = "SELECT CAST(1.5 AS INTEGER)"
	// postgresSQL and sqliteSQL tell these two from other databases that accept castSQL, such as
	// MariaDB. They use only functions without which a Writer or a Table fails anyway.
	postgresSQL = "SELECT current_setting('transaction_read_only')"
	sqliteSQL   = "SELECT sqlite_version()"
	// anySQL is understood by nearly every database.
	anySQL = "SELECT 1"

	// confirmations is how often a database must answer anySQL and fail the other queries in turn,
	// before that counts as another dialect and not as an unreliable connection.
	confirmations = 3
)

// Dialect finds out whether a database understands Troupe's statements. The zero value is ready for
// use. A Dialect is safe for concurrent use and must not be copied.
type Dialect struct {
	verdict atomic.Pointer[error]
}

// Check returns nil if db is PostgreSQL or SQLite, and an error that wraps [ErrDialect] if it is
// another database. Both results are cached. Any other error means that the question is still open,
// for example because db is unreachable.
func (d *Dialect) Check(ctx context.Context, db *sql.DB) error {
	if d.verdict.Load() == nil {
		err := askDialect(ctx, db)
		if err != nil && !errors.Is(err, ErrDialect) {
			return err
		}
		d.verdict.CompareAndSwap(nil, &err) // concurrent callers must all act on one verdict
	}
	return *d.verdict.Load()
}

// askDialect is Check without the cache. A failed query alone proves nothing, because drivers report
// outages in many ways. It takes a syntax error, or a connection that answers other queries.
func askDialect(ctx context.Context, db *sql.DB) error {
	conn, err := db.Conn(ctx)
	if err != nil {
		return err
	}
	defer release(conn, false)
	for confirmed := 0; ; confirmed++ {
		err := recognise(ctx, conn)
		switch {
		case err == nil || ctx.Err() != nil || temporary(err):
			return err
		case syntaxError(err) || confirmed == confirmations:
			return fmt.Errorf("%w: %w", ErrDialect, err)
		case conn.QueryRowContext(ctx, anySQL).Scan(new(any)) != nil:
			return err
		}
	}
}

// recognise returns nil if conn answers as PostgreSQL or SQLite does.
func recognise(ctx context.Context, conn *sql.Conn) error {
	var n int
	if err := conn.QueryRowContext(ctx, castSQL).Scan(&n); err != nil {
		return err
	}
	query := sqliteSQL
	if n == 2 {
		query = postgresSQL
	}
	return conn.QueryRowContext(ctx, query).Scan(new(any))
}

// temporary reports whether err is known to come from an outage or from overload.
func temporary(err error) bool {
	return outage.Database(err) || outage.Network(err) || disconnected(err) ||
		errors.Is(err, context.DeadlineExceeded) || outage.SQLState(err) == queryCancelled
}

// queryCancelled is PostgreSQL's error code for a statement that has exceeded statement_timeout.
const queryCancelled = "57014"

// syntaxError reports whether the database couldn't parse a statement. database/sql has no portable
// error codes, so it goes by the message.
func syntaxError(err error) bool { return strings.Contains(strings.ToLower(err.Error()), "syntax") }
