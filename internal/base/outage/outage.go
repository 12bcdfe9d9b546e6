package outage

import (
	"context"
	"database/sql/driver"
	"errors"
	"io"
	"net"
	"net/url"
	"reflect"
	"strings"

	"github.com/troupe-go/troupe/codec"
)

// DatabaseName is the wire name of [ErrDatabase].
const DatabaseName = "troupe.database.Outage"

// ErrDatabase represents a database outage in an error from another node, where the driver's own
// error type is lost. [Database] returns true for it.
var ErrDatabase = codec.NewError(DatabaseName, "the database is unavailable")

// Error codes of PostgreSQL.
const (
	// ConnectionException is the prefix of PostgreSQL's error codes for connection failures.
	// Connection poolers also use it when they lose their server.
	ConnectionException  = "08"
	SerializationFailure = "40001"
	ReadOnlyTransaction  = "25006"

	deadlockDetected       = "40P01"
	idleTransactionTimeout = "25P03"
	transactionTimeout     = "25P04" // PostgreSQL's transaction_timeout, added in version 17
	diskFull               = "53100"
	tooManyConnections     = "53300"
	lockNotAvailable       = "55P03"
	adminShutdown          = "57P01"
	crashShutdown          = "57P02"
	cannotConnectNow       = "57P03"
	idleSessionTimeout     = "57P05"
)

// Primary result codes of SQLite.
const (
	sqliteBusy     = 5
	sqliteLocked   = 6
	sqliteIOError  = 10
	sqliteFull     = 13
	sqliteProtocol = 15 // a race for the locks of the write-ahead log
)

// connectionError is implemented by the errors with which module postgres reports a failed
// connection to the node's own database.
type connectionError interface {
	error
	DatabaseUnavailable()
}

// Database reports whether err indicates that a database is temporarily unavailable. err may
// originate in any code, so a bare io.EOF or io.ErrUnexpectedEOF doesn't count: those errors can
// also mean truncated input.
func Database(err error) bool {
	if _, own := errors.AsType[connectionError](err); own || isClosedConnection(err) {
		return true
	}
	switch sqliteCode(err) {
	case sqliteBusy, sqliteLocked, sqliteIOError, sqliteFull, sqliteProtocol:
		return true
	}
	state := SQLState(err)
	switch state {
	case tooManyConnections, cannotConnectNow, ReadOnlyTransaction, lockNotAvailable, idleTransactionTimeout, transactionTimeout, idleSessionTimeout:
		return true
	}
	return Aborted(err) || strings.HasPrefix(state, ConnectionException) || errors.Is(err, driver.ErrBadConn) || errors.Is(err, ErrDatabase)
}

// pgxError is implemented by errors that originate in the pgx driver rather than in the server.
type pgxError interface {
	error
	SafeToRetry() bool
}

// isClosedConnection reports whether err is pgconn.ErrConnClosed. With that error, pgx hides the
// cause when a connection breaks during a statement without arguments, such as BEGIN. This module
// can't import pgx, so it compares the text.
func isClosedConnection(err error) bool {
	fromDriver, ok := errors.AsType[pgxError](err)
	return ok && strings.HasSuffix(fromDriver.Error(), "conn closed")
}

// Aborted reports whether err indicates that PostgreSQL aborted a transaction through no fault of
// its statements: because of a serialisation failure, a deadlock, a full disk or a shutdown.
func Aborted(err error) bool {
	switch SQLState(err) {
	case SerializationFailure, deadlockDetected, diskFull, adminShutdown, crashShutdown:
		return true
	}
	return false
}

// SQLState returns PostgreSQL's code of err, or an empty string. The drivers pgx and pq provide it.
func SQLState(err error) string {
	var coded interface{ SQLState() string }
	if errors.As(err, &coded) {
		return coded.SQLState()
	}
	return ""
}

// sqliteCode returns the primary result code in an error of the driver modernc.org/sqlite, or 0.
func sqliteCode(err error) int {
	var coded interface{ Code() int }
	if !errors.As(err, &coded) {
		return 0
	}
	typ := reflect.TypeOf(coded) // other libraries have the same method
	if typ.Kind() != reflect.Pointer || typ.Elem().PkgPath() != "modernc.org/sqlite" {
		return 0
	}
	return coded.Code() & 0xff
}

// Network reports whether err indicates that an address can't be resolved or reached.
func Network(err error) bool {
	_, lookup := errors.AsType[*net.DNSError](err)
	_, connection := errors.AsType[*net.OpError](err)
	return lookup || connection
}

// NoResponse reports whether err is from an HTTP request that received no response, because of a
// timeout, a cancellation, a TLS failure or a closed connection.
func NoResponse(err error) bool {
	request, ok := errors.AsType[*url.Error](err)
	if !ok || request.Err == nil {
		return false
	}
	cause := request.Err
	// Most errors of crypto/tls have no type, but all have the prefix.
	return request.Timeout() || strings.HasPrefix(cause.Error(), "tls: ") || errors.Is(cause, io.EOF) ||
		errors.Is(cause, io.ErrUnexpectedEOF) || errors.Is(cause, context.Canceled)
}
