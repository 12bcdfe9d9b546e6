package sockets_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/ops/sockets"
)

// failingListener has no connections. Its Accept returns the result of fail.
type failingListener struct {
	net.Listener
	fail func() error
}

func (l failingListener) Accept() (net.Conn, error) { return nil, l.fail() }

var errTunnel = errors.New("the tunnel is gone")

// badClients returns an Accept that rejects one client in each interval. Clients that arrive between two
// calls wait in a queue, as they do in the kernel.
func badClients(every time.Duration) func() error {
	arrives := time.Now()
	return func() error {
		arrives = arrives.Add(every)
		time.Sleep(time.Until(arrives))
		return errors.New("no proxy header")
	}
}

// brokenAfter accepts for a minute, and returns when the listener first counted as broken, or 0.
func brokenAfter(t *testing.T, fail func() error) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	began := time.Now()
	for _, err := range sockets.Accept(ctx, failingListener{fail: fail}) {
		if errors.Is(err, sockets.ErrBroken) {
			return time.Since(began), err
		}
	}
	return 0, nil
}

func TestAListenerThatKeepsFailingAtOnceIsBroken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		after, err := brokenAfter(t, func() error { return errTunnel })
		require.Equal(t, 5*time.Second, after)
		require.ErrorIs(t, err, errTunnel)
	})
}

func TestAListenerThatCanRecoverIsNotBroken(t *testing.T) {
	for title, newAccept := range map[string]func() func() error{
		"descriptors have run out": func() func() error {
			return func() error { return fmt.Errorf("wrapped: %w", syscall.EMFILE) }
		},
		"bad clients are rare":     func() func() error { return badClients(10 * time.Second) },
		"bad clients are frequent": func() func() error { return badClients(20 * time.Millisecond) },
		"it works every four seconds": func() func() error {
			worked := time.Now()
			return func() error {
				if time.Since(worked) < 4*time.Second {
					return errTunnel
				}
				worked = time.Now()
				return nil
			}
		},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				_, err := brokenAfter(t, newAccept())
				require.NoError(t, err)
			})
		})
	}
}

func TestABrokenListenerIsRetriedOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 14500*time.Millisecond)
		defer cancel()
		broken := 0
		for _, err := range sockets.Accept(ctx, failingListener{fail: func() error { return errTunnel }}) {
			if errors.Is(err, sockets.ErrBroken) {
				broken++
			}
		}
		require.Equal(t, 10, broken)
	})
}

func TestAcceptReportsAClosedListenerUnlessItsContextIsDone(t *testing.T) {
	for _, isExpected := range []bool{false, true} {
		ctx, cancel := context.WithCancel(t.Context())
		var reported []error
		for _, err := range sockets.Accept(ctx, failingListener{fail: func() error {
			if isExpected {
				cancel()
			}
			return net.ErrClosed
		}}) {
			reported = append(reported, err)
		}
		cancel()
		require.Equal(t, map[bool][]error{false: {net.ErrClosed}}[isExpected], reported)
	}
}
