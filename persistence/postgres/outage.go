package postgres

import (
	"context"
	"errors"
	"io"
	"net"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

// connectionError is the failure of a connection to the database. pgx reports a connection that was cut as a bare
// io.ErrUnexpectedEOF, which also stands for input that is too short, so only the connection can tell the two apart.
type connectionError struct{ error }

func (e connectionError) Unwrap() error { return e.error }

// DatabaseUnavailable makes feeds, projections, sagas and troupe.Statuses take the error for an outage.
func (connectionError) DatabaseUnavailable() {}

// ofConnecting marks a failure to connect, unless ctx has ended.
func ofConnecting(ctx context.Context, err error) error {
	if err != nil && ctx.Err() == nil {
		return connectionError{err}
	}
	return err
}

// markingFrontend makes a frontend mark the failures of an open connection. It sees the bytes after TLS has decrypted them.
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
	return n, ofConnection(err)
}

func (s markingStream) Write(b []byte) (int, error) {
	n, err := s.w.Write(b)
	return n, ofConnection(err)
}

// ofConnection marks the error of a read or a write, unless it is a timeout, with which pgx ends a call whose context has ended.
func ofConnection(err error) error {
	if network, ok := errors.AsType[net.Error](err); err == nil || ok && network.Timeout() {
		return err
	}
	if err == io.EOF { // as pgx reports it
		err = io.ErrUnexpectedEOF
	}
	return connectionError{err}
}
