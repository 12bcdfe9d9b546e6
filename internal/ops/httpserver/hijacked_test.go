package httpserver

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// upgrade starts a server whose handler passes the hijacked connection to serve, and returns the client's side after the handshake.
func upgrade(t *testing.T, serve func(context.Context, net.Conn)) (*Server, io.Reader) {
	s := start(t, func(w http.ResponseWriter, r *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		_, _ = io.WriteString(conn, "hello\n")
		serve(r.Context(), conn)
	})
	conn, err := net.Dial("tcp", s.Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err = io.WriteString(conn, "GET / HTTP/1.1\r\nHost: test\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	require.NoError(t, err)
	in := bufio.NewReader(conn)
	_, err = in.ReadString('\n')
	require.NoError(t, err)
	return s, in
}

func TestShutdownWaitsForTheGoodbyeOfAWebSocket(t *testing.T) {
	for name, serve := range map[string]func(context.Context, net.Conn, func()){
		"that follows its context": func(ctx context.Context, _ net.Conn, goodbye func()) { <-ctx.Done(); goodbye() },
		"that reads on after its handler has returned": func(_ context.Context, conn net.Conn, goodbye func()) {
			go func() { _, _ = io.Copy(io.Discard, conn); goodbye() }()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			said := make(chan struct{}, 1)
			s, in := upgrade(t, func(ctx context.Context, conn net.Conn) {
				serve(ctx, conn, func() {
					_, _ = io.WriteString(conn, "goodbye")
					said <- struct{}{}
					_ = conn.Close()
				})
			})
			require.NoError(t, s.Shutdown(t.Context(), 0, time.Minute))
			require.Len(t, said, 1)
			rest, err := io.ReadAll(in)
			require.NoError(t, err)
			require.Equal(t, "goodbye", string(rest))
		})
	}
}

func TestShutdownClosesAnAbandonedWebSocketAfterTheGrace(t *testing.T) {
	s, in := upgrade(t, func(context.Context, net.Conn) {})
	require.NoError(t, s.Shutdown(t.Context(), 0, 50*time.Millisecond))
	_, err := io.ReadAll(in)
	require.NoError(t, err)
}
