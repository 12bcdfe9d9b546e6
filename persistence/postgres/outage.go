package postgres

import (
	"context"
	"errors"
	"io"
	"net"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// connectionError marks an error as the failure of a database connection. pgx reports a broken
// connection as a bare io.ErrUnexpectedEOF, which callers couldn't distinguish from truncated
// input, so the error is marked where the connection is read or written.
type connectionError struct{ error }

func (e connectionError) Unwrap() error { return e.error }

// DatabaseUnavailable is a marker method. It makes feeds, projections, sagas and troupe.Statuses
// treat the error as a database outage.
func (connectionError) DatabaseUnavailable() {}

// markConnectError wraps a failure to connect in a connectionError, unless ctx is done.
func markConnectError(ctx context.Context, err error) error {
	if err != nil && ctx.Err() == nil {
		return connectionError{err}
	}
	return err
}

// markingFrontend wraps build so that the read and write errors of a connection become
// connectionErrors. The wrapper sits above the TLS layer.
func markingFrontend(build pgconn.BuildFrontendFunc) pgconn.BuildFrontendFunc {
	if build == nil {
		build = pgproto3.NewFrontend
	}
	return func(r io.Reader, w io.Writer) *pgproto3.Frontend {
		stream := markingStream{r, w}
		return build(stream, stream)
	}
}

type markingStream struct {
	r io.Reader
	w io.Writer
}

func (s markingStream) Read(b []byte) (int, error) {
	n, err := s.r.Read(b)
	return n, markIOError(err)
}

func (s markingStream) Write(b []byte) (int, error) {
	n, err := s.w.Write(b)
	return n, markIOError(err)
}

// markIOError wraps a read or write error in a connectionError. It leaves timeouts unchanged,
// because pgx uses them to interrupt a call whose context is done.
func markIOError(err error) error {
	if network, ok := errors.AsType[net.Error](err); err == nil || ok && network.Timeout() {
		return err
	}
	if err == io.EOF { // pgx makes the same conversion for unwrapped errors
		err = io.ErrUnexpectedEOF
	}
	return connectionError{err}
}
