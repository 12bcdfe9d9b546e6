package sqltable

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"strings"

	"github.com/troupe-go/troupe/internal/base/outage"
)

// inFailedTransaction is PostgreSQL's error code for a statement in a transaction that an earlier
// error has aborted.
const inFailedTransaction = "25P02"

// sqliteConstraint is SQLite's primary result code for a violated constraint.
const sqliteConstraint = 19

// SerializationFailure reports whether PostgreSQL has refused a statement because a concurrent
// transaction changed its rows. That happens only with [Options.KeepIsolation]; a new transaction
// may succeed.
func SerializationFailure(err error) bool { return outage.SQLState(err) == outage.SerializationFailure }

// Interrupted reports whether err, returned by user code that ran in tx, was caused by a database
// failure or a concurrent transaction rather than by the code itself. A network error counts only
// if tx has lost its connection, because the code may also have called other services.
func Interrupted(ctx context.Context, tx *sql.Tx, err error) bool {
	if !disconnected(err) || ctx.Err() != nil {
		return outage.Aborted(err)
	}
	_, err = tx.ExecContext(ctx, "SELECT 1")
	return err != nil && outage.SQLState(err) != inFailedTransaction && !errors.Is(err, sql.ErrTxDone)
}

// CommitInterrupted reports whether a commit failed because of the database or a concurrent
// transaction. It returns false for the violation of a deferred constraint, which the transaction's
// own writes caused.
func CommitInterrupted(err error) bool {
	var sqlite interface{ Code() int } // matches the errors of modernc.org/sqlite
	return outage.Aborted(err) || disconnected(err) || errors.As(err, &sqlite) && sqlite.Code()&0xff != sqliteConstraint
}

// disconnected reports whether err indicates a broken connection, which need not be the one to the
// database.
func disconnected(err error) bool {
	_, network := errors.AsType[*net.OpError](err)
	return network || errors.Is(err, driver.ErrBadConn) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		strings.HasPrefix(outage.SQLState(err), outage.ConnectionException)
}
