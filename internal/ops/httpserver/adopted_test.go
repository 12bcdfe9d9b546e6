package httpserver

import (
	"context"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// idleListener has an address, and no clients.
type idleListener struct {
	addr   net.Addr
	closed chan struct{}
}

func (l idleListener) Accept() (net.Conn, error) { <-l.closed; return nil, net.ErrClosed }
func (l idleListener) Close() error              { close(l.closed); return nil }
func (l idleListener) Addr() net.Addr            { return l.addr }

func serveIdle(server *http.Server, addr net.Addr) {
	go func() { _ = server.Serve(idleListener{addr, make(chan struct{})}) }()
	synctest.Wait()
}

func TestAnAdoptedServerIsLocalUnlessAListenerIsNot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &http.Server{Handler: http.NotFoundHandler()}
		s := Adopt(server)
		defer s.Close()
		require.True(t, s.IsLocal())
		serveIdle(server, &net.UnixAddr{Name: "socket"})
		serveIdle(server, &net.TCPAddr{IP: net.IPv6loopback})
		require.True(t, s.IsLocal())
		serveIdle(server, &net.TCPAddr{IP: net.IPv4zero})
		serveIdle(server, &net.TCPAddr{IP: net.IPv6loopback})
		require.False(t, s.IsLocal())
	})
}

func TestTheDrainOfAnAdoptedServerLeavesTimeForRequests(t *testing.T) {
	for left, want := range map[time.Duration]time.Duration{time.Minute: 20 * time.Second, 25 * time.Second: 14900 * time.Millisecond, 4 * time.Second: 1950 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), left)
			defer cancel()
			began := time.Now()
			require.NoError(t, Adopt(&http.Server{Handler: http.NotFoundHandler()}).Shutdown(ctx, 20*time.Second, 10*time.Second))
			require.Equal(t, want, time.Since(began))
		})
	}
}

func TestAServerThatTheProgramHasShutDownIsNotShutDownAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, hooks := &http.Server{Handler: http.NotFoundHandler()}, make(chan struct{}, 2)
		server.RegisterOnShutdown(func() { hooks <- struct{}{} })
		s := Adopt(server)
		serveIdle(server, &net.TCPAddr{IP: net.IPv4zero})
		require.NoError(t, server.Shutdown(t.Context()))
		synctest.Wait()
		began := time.Now()
		require.NoError(t, s.Shutdown(t.Context(), time.Minute, time.Minute))
		synctest.Wait()
		require.Zero(t, time.Since(began))
		require.Len(t, hooks, 1)
	})
}
