package sockets

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"time"

	"github.com/troupe-go/troupe/internal/base/doubling"
)

const (
	// The pause after a failed Accept doubles from retryMin to retryMax, as in net/http.
	retryMin = 5 * time.Millisecond
	retryMax = time.Second
	// A listener is broken if, for brokenAfter, each Accept has failed within failsAtOnce with an error
	// that isn't temporary. An Accept that has waited for a client reports only that client's mistake,
	// such as a missing proxy header.
	brokenAfter = 5 * time.Second
	failsAtOnce = 10 * time.Millisecond
)

// ErrBroken marks an error of a listener that has kept failing, and is unlikely to recover.
var ErrBroken = errors.New("the listener has kept failing for " + brokenAfter.String())

// Accept yields the connections of l, and the errors of its Accept method. After an error it pauses,
// and tries again. It ends after an error that matches [net.ErrClosed], or without an error once ctx
// is done. Cancel ctx before closing l, which ends a call that is waiting.
//
// The errors of a broken listener match [ErrBroken], and the caller decides whether to go on.
func Accept(ctx context.Context, l net.Listener) iter.Seq2[net.Conn, error] {
	return func(yield func(net.Conn, error) bool) {
		failures, worked := 0, time.Now()
		for ctx.Err() == nil {
			began := time.Now()
			conn, err := l.Accept()
			if err != nil && ctx.Err() != nil {
				return
			}
			pause := retryMin
			switch now := time.Now(); {
			case err == nil || now.Sub(began) > failsAtOnce:
				failures, worked = 0, now
			case isTemporary(err):
				pause, worked = doubling.Pause(retryMin, retryMax, failures), now
				failures++
			case now.Sub(worked) >= brokenAfter:
				pause, err = retryMax, fmt.Errorf("%w: %w", ErrBroken, err)
			default:
				// The pause stays short, because one client may have caused the error. During a long
				// pause, more such clients would queue up, and every call would then fail at once.
			}
			if !yield(conn, err) || errors.Is(err, net.ErrClosed) {
				return
			}
			if err != nil {
				Pause(ctx, pause)
			}
		}
	}
}

// isTemporary reports whether net/http would retry after this error of Accept, as it does for a lack
// of descriptors.
func isTemporary(err error) bool {
	e, ok := errors.AsType[interface {
		error
		Temporary() bool
	}](err)
	return ok && e.Temporary()
}
