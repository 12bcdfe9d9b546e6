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

// inFailedTransaction is PostgreSQL's code for a statement after a failed one.
const inFailedTransaction = "25P02"

// sqliteConstraint is SQLite's primary result code for a violated constraint.
const sqliteConstraint = 19

// SerializationFailure reports whether PostgreSQL has refused a statement because a concurrent transaction
// changed its rows. That happens only with [Options.KeepIsolation]; a new transaction may succeed.
func SerializationFailure(err error) bool { return outage.SQLState(err) == outage.SerializationFailure }

// Interrupted reports whether err, which user code has returned in tx, is due to the database or to another
// transaction, and not to what the code has written. User code has other connections too, so an error of the
// network counts only if tx has lost its connection.
func Interrupted(ctx context.Context, tx *sql.Tx, err error) bool {
	if !disconnected(err) || ctx.Err() != nil {
		return outage.Aborted(err)
	}
	_, err = tx.ExecContext(ctx, "SELECT 1")
	return err != nil && outage.SQLState(err) != inFailedTransaction && !errors.Is(err, sql.ErrTxDone)
}

// CommitInterrupted is [Interrupted] for the error of a commit. A deferred constraint is due to the writes.
func CommitInterrupted(err error) bool {
	var sqlite interface{ Code() int } // of the driver modernc.org/sqlite
	return outage.Aborted(err) || disconnected(err) || errors.As(err, &sqlite) && sqlite.Code()&0xff != sqliteConstraint
}

// disconnected reports whether err says that some connection has broken.
func disconnected(err error) bool {
	_, network := errors.AsType[*net.OpError](err)
	return network || errors.Is(err, driver.ErrBadConn) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		strings.HasPrefix(outage.SQLState(err), outage.ConnectionException)
}
