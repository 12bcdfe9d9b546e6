package httpserver

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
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
	_, err = io.WriteString(conn, upgradeRequest)
	require.NoError(t, err)
	in := bufio.NewReader(conn)
	_, err = in.ReadString('\n')
	require.NoError(t, err)
	return s, in
}

func TestShutdownWaitsForTheGoodbyeOfAWebSocketWhoseHandlerHasReturned(t *testing.T) {
	said := make(chan struct{}, 1)
	s, in := upgrade(t, func(_ context.Context, conn net.Conn) {
		go func() {
			_, _ = io.Copy(io.Discard, conn)
			_, _ = io.WriteString(conn, "goodbye")
			said <- struct{}{}
			_ = conn.Close()
		}()
	})
	require.NoError(t, s.Shutdown(t.Context(), 0, time.Minute))
	require.Len(t, said, 1)
	rest, err := io.ReadAll(in)
	require.NoError(t, err)
	require.Equal(t, "goodbye", string(rest))
}

// pipeListener is a listener in memory, for virtual time.
type pipeListener struct {
	idleListener
	conns chan net.Conn
}

func (l pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// servePipes adopts and runs server. send opens a connection, writes a request to it, and waits until
// the server has nothing left to do.
func servePipes(t *testing.T, server *http.Server) (s *Server, send func(request string) net.Conn) {
	s = Adopt(server)
	t.Cleanup(s.Close)
	l := pipeListener{idleListener{&net.UnixAddr{}, make(chan struct{})}, make(chan net.Conn)}
	go func() { _ = server.Serve(l) }()
	return s, func(request string) net.Conn {
		client, accepted := net.Pipe()
		l.conns <- accepted
		_, err := io.WriteString(client, request)
		require.NoError(t, err)
		synctest.Wait()
		return client
	}
}

const upgradeRequest = "GET / HTTP/1.1\r\nHost: test\r\nUpgrade: websocket\r\n\r\n"

// timeline is a handler that hijacks its connection, reads until that fails, and waits for its context.
// It then sends the times of those two events. A request for /slow just takes six seconds.
func timeline(events chan<- [2]time.Duration) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			time.Sleep(6 * time.Second)
			return
		}
		conn, buffered, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		began := time.Now()
		_, _ = buffered.ReadByte() // net/http cancels the request's context when this reader fails
		failed := time.Since(began)
		<-r.Context().Done()
		events <- [2]time.Duration{failed, time.Since(began)}
	}
}

func TestShutdownCancelsTheContextOfAHijackedConnectionLongAfterItsReads(t *testing.T) {
	for title, c := range map[string]struct {
		request         string
		left, cancelled time.Duration
	}{
		"a WebSocket":                 {upgradeRequest, time.Minute, 7500 * time.Millisecond},
		"a tunnel":                    {"CONNECT test:1 HTTP/1.1\r\nHost: test\r\n\r\n", time.Minute, 7500 * time.Millisecond},
		"a stop with a near deadline": {upgradeRequest, 8100 * time.Millisecond, 6 * time.Second},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				events := make(chan [2]time.Duration, 1)
				s, send := servePipes(t, &http.Server{Handler: timeline(events)})
				send(c.request)
				slow := send("GET /slow HTTP/1.1\r\nHost: test\r\n\r\n") // it must not delay the other connection
				go func() { _, _ = io.Copy(io.Discard, slow) }()
				ctx, cancel := context.WithTimeout(t.Context(), c.left)
				defer cancel()
				require.NoError(t, s.Shutdown(ctx, 0, 10*time.Second))
				require.Equal(t, [2]time.Duration{time.Second, c.cancelled}, <-events)
			})
		})
	}
}

func TestAHijackedConnectionsContextEndsWhenItsClientDisconnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events := make(chan [2]time.Duration, 1)
		_, send := servePipes(t, &http.Server{Handler: timeline(events)})
		require.NoError(t, send(upgradeRequest).Close())
		require.Equal(t, [2]time.Duration{}, <-events)
	})
}

func TestAProgramCanCancelAHijackedConnectionsContextDuringAShutdown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		base, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		events := make(chan [2]time.Duration, 1)
		s, send := servePipes(t, &http.Server{Handler: timeline(events), BaseContext: func(net.Listener) context.Context { return base }})
		send(upgradeRequest)
		require.NoError(t, s.Shutdown(t.Context(), 0, 10*time.Second))
		require.Equal(t, [2]time.Duration{time.Second, 2 * time.Second}, <-events)
	})
}

func TestShutdownClosesAnAbandonedWebSocketAfterTheGrace(t *testing.T) {
	s, in := upgrade(t, func(context.Context, net.Conn) {})
	require.NoError(t, s.Shutdown(t.Context(), 0, 50*time.Millisecond))
	_, err := io.ReadAll(in)
	require.NoError(t, err)
}
