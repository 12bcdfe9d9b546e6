package sqltable

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"strings"
)

// Error codes of PostgreSQL.
const (
	connectionException  = "08" // a class of codes; poolers use it when they lose their server
	serializationFailure = "40001"
	deadlockDetected     = "40P01"
	readOnlyTransaction  = "25006"
	inFailedTransaction  = "25P02"
	diskFull             = "53100"
	tooManyConnections   = "53300"
	cannotConnectNow     = "57P03"
	adminShutdown        = "57P01"
	crashShutdown        = "57P02"
)

// sqliteConstraint is SQLite's primary result code for a violated constraint.
const sqliteConstraint = 19

// SerializationFailure reports whether PostgreSQL has refused a statement because a concurrent transaction
// changed its rows. That happens only with [Options.KeepIsolation]; a new transaction may succeed.
func SerializationFailure(err error) bool { return sqlState(err) == serializationFailure }

// Interrupted reports whether err, which user code has returned in tx, is due to the database or to another
// transaction, and not to what the code has written. User code has other connections too, so an error of the
// network counts only if tx has lost its connection.
func Interrupted(ctx context.Context, tx *sql.Tx, err error) bool {
	if !disconnected(err) || ctx.Err() != nil {
		return transient(err)
	}
	_, err = tx.ExecContext(ctx, "SELECT 1")
	return err != nil && sqlState(err) != inFailedTransaction && !errors.Is(err, sql.ErrTxDone)
}

// CommitInterrupted is [Interrupted] for the error of a commit. A deferred constraint is due to the writes.
func CommitInterrupted(err error) bool {
	var sqlite interface{ Code() int } // of the driver modernc.org/sqlite
	return transient(err) || disconnected(err) || errors.As(err, &sqlite) && sqlite.Code()&0xff != sqliteConstraint
}

// Outage reports whether err, which may come from any code, says that a database or another server can't be
// reached or can't serve for now. It ignores io.EOF, which also reports input that is too short.
func Outage(err error) bool {
	state := sqlState(err)
	_, network := errors.AsType[*net.OpError](err)
	return network || errors.Is(err, driver.ErrBadConn) || transient(err) || strings.HasPrefix(state, connectionException) ||
		state == tooManyConnections || state == cannotConnectNow || state == readOnlyTransaction
}

func transient(err error) bool {
	switch sqlState(err) {
	case serializationFailure, deadlockDetected, diskFull, adminShutdown, crashShutdown:
		return true
	}
	return false
}

// disconnected reports whether err says that some connection has broken.
func disconnected(err error) bool {
	_, network := errors.AsType[*net.OpError](err)
	return network || errors.Is(err, driver.ErrBadConn) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		strings.HasPrefix(sqlState(err), connectionException)
}

// sqlState returns PostgreSQL's code of err, or an empty string. The drivers pgx and pq provide it.
func sqlState(err error) string {
	var coded interface{ SQLState() string }
	if errors.As(err, &coded) {
		return coded.SQLState()
	}
	return ""
}
