package sockets_test

import (
	"context"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/ops/sockets"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// drained is a TCP connection whose server side is being drained. The test plays both the client and
// the handler.
type drained struct {
	client, server net.Conn
	ctx            context.Context // the handler's context
	polled         chan struct{}
}

// drainTCP sends first from the client, and begins a Drain, which lasts until the test ends.
func drainTCP(t *testing.T, grace time.Duration, first string) *drained {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	ctx, cancel := context.WithCancel(t.Context())
	d := &drained{ctx: ctx, polled: make(chan struct{})}
	d.client, err = net.Dial("tcp", l.Addr().String())
	require.NoError(t, err)
	d.server, err = l.Accept()
	require.NoError(t, err)
	_, err = io.WriteString(d.client, first)
	require.NoError(t, err)
	var running sync.WaitGroup
	running.Go(func() {
		defer close(d.polled)
		sockets.Drain{Grace: grace, Cancel: cancel, Open: func() ([]net.Conn, int) {
			select {
			case d.polled <- struct{}{}:
			default:
			}
			return []net.Conn{d.server}, 1
		}}.Run(t.Context())
	})
	t.Cleanup(func() {
		running.Wait()
		require.NoError(t, d.client.Close())
		require.NoError(t, d.server.Close())
	})
	return d
}

// work stands for a request that lasts until the Drain has examined the connection n times.
func (d *drained) work(n int) {
	for range n + 1 {
		<-d.polled
	}
}

func TestADrainLetsASlowHandlerReadWhatHasArrived(t *testing.T) {
	short.Skip(t, "the kernel measures the client's silence in real time")
	t.Parallel()
	d := drainTCP(t, time.Hour, "a whole line\n")
	d.work(30) // the client counts as quiet by now
	read, err := io.ReadAll(d.server)
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	require.Equal(t, "a whole line\n", string(read))
	require.NoError(t, d.ctx.Err())
}

func TestADrainNeverLooksLikeTheEndOfTheClientsData(t *testing.T) {
	t.Parallel()
	d := drainTCP(t, 100*time.Millisecond, "")
	<-d.ctx.Done()
	require.NoError(t, d.server.SetReadDeadline(time.Now().Add(10*time.Millisecond)))
	_, err := d.server.Read(make([]byte, 1))
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
}

// The handler's deadline replaces the Drain's, and the next request arrives before the Drain's next one.
func TestADrainInterruptsABusyHandlerThatRenewsItsDeadline(t *testing.T) {
	short.Skip(t, "the reads end after two seconds of real time")
	t.Parallel()
	d := drainTCP(t, 8*time.Second, "x")
	var echoed atomic.Bool
	go func() { // ends when the connection is closed
		for b := make([]byte, 1); ; echoed.Store(true) {
			if _, err := d.client.Read(b); err != nil {
				return
			}
			_, _ = d.client.Write(b)
		}
	}()
	var err error
	for b := make([]byte, 1); err == nil && d.ctx.Err() == nil; {
		require.NoError(t, d.server.SetReadDeadline(time.Now().Add(time.Minute)))
		if _, err = d.server.Read(b); err == nil {
			d.work(1)
			_, err = d.server.Write(b)
		}
	}
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	require.True(t, echoed.Load())
}
