package httpserver

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

var roomy = Limits{Connections: Unlimited, Requests: Unlimited}

func newPort(limits Limits) *Port {
	return NewPort(PortConfig{Limits: limits, Random: rand.New(rand.NewPCG(1, 2)), Refuse: func(w http.ResponseWriter, _ *http.Request, _ Refusal) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}})
}

func TestLimitsFollowMemoryAndDescriptors(t *testing.T) {
	for _, c := range []struct {
		of           Resources
		chosen, want Limits
	}{
		{Resources{}, Limits{}, roomy},
		{Resources{Memory: 1 << 30, Descriptors: 1 << 20}, Limits{}, Limits{16384, 8192}},
		{Resources{Descriptors: 1024}, Limits{}, Limits{512, Unlimited}},
		{Resources{Memory: 1}, Limits{}, Limits{32, 32}},
		{Resources{Memory: 1 << 30}, Limits{-1, 7}, Limits{Unlimited, 7}},
	} {
		require.Equal(t, c.want, c.of.Service(c.chosen), "%+v", c)
	}
	require.Equal(t, Limits{204, 456}, Resources{Descriptors: 1024}.Auxiliary(100))
	require.Equal(t, Limits{164, 264}, Resources{Memory: 32 << 20}.Auxiliary(100))
}

// offer starts n requests that stay open until the test ends, and returns how many were admitted. It
// must run in a synctest bubble.
func offer(t *testing.T, p *Port, n int, path string, stream bool) (open int) {
	for range n {
		entered := make(chan struct{}, 1)
		go p.Serve(httptest.NewRecorder(), httptest.NewRequest("GET", path, nil), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			admitted := !stream || BeginStream(w, r)
			if admitted && (!stream || BeginStream(w, r)) { // a second call must not take a second slot
				entered <- struct{}{}
				<-t.Context().Done()
			}
		}))
		synctest.Wait()
		open += len(entered)
	}
	return open
}

func TestAFloodedPathLeavesRoomForOtherPathsAndProbes(t *testing.T) {
	p := newPort(Limits{Connections: Unlimited, Requests: 16})
	synctest.Test(t, func(t *testing.T) {
		require.Equal(t, 16, offer(t, p, 20, "/events", true), "streams have places of their own")
		require.Equal(t, 8, offer(t, p, 20, "/hot", false))
		others := 0
		for i := range 20 {
			others += offer(t, p, 1, fmt.Sprint("/other", i), false)
		}
		require.Equal(t, 8, others)
		require.Equal(t, 3, offer(t, p, 3, "/ready", false))
	})
	require.Equal(t, Stats{Limits: p.cfg.Limits, Refused: [refusals]uint64{TooManyRequests: 24, TooManyStreams: 4}}, p.Stats())
	require.Empty(t, p.byPath)
}

type memory struct{ limit, live int64 }

func (m *memory) Limit() int64 { return m.limit }
func (m *memory) Live() int64  { return m.live }

func TestAShortageOfMemoryLowersTheLimitForRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, m := newPort(Limits{Connections: Unlimited, Requests: 1024}), &memory{limit: 100, live: 91}
		p.cfg.Memory = m
		require.Equal(t, 32, offer(t, p, 50, "/a", false))
		require.EqualValues(t, 18, p.Stats().Refused[ShortOfMemory])
		m.live = 80
		require.Equal(t, 50, offer(t, p, 50, "/a", false))
	})
}

func TestRetryAfterVaries(t *testing.T) {
	for _, p := range []*Port{newPort(roomy), nil} {
		seen := map[string]bool{}
		for range 200 {
			seen[p.RetryAfter()] = true
		}
		require.Equal(t, map[string]bool{"1": true, "2": true}, seen)
	}
}

// guarded starts a server with 8 connections. A request for /hold gets its header, and stays open until the test ends.
func guarded(t *testing.T, secure *tls.Config) (*Server, *Port) {
	p := newPort(Limits{Connections: 8, Requests: Unlimited})
	handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/hold" {
			_ = http.NewResponseController(w).Flush()
			<-t.Context().Done()
		}
	})
	server := &http.Server{Addr: "127.0.0.1:0", TLSConfig: secure, ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0),
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { p.Serve(w, r, handler) })}
	s, err := Start(server, p, func(err error) { t.Error(err) })
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s, p
}

func dial(t *testing.T, s *Server) net.Conn {
	conn, err := net.Dial("tcp", s.Addr().String())
	require.NoError(t, err)
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func statusAt(t *testing.T, conn net.Conn, path string) int {
	_, err := fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: test\r\n\r\n", path)
	require.NoError(t, err)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	return response.StatusCode
}

func TestConnectionsWithoutRequestsGiveWayToNewConnections(t *testing.T) {
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	for name, secure := range map[string]*tls.Config{"plain": nil, "TLS": {Certificates: certified.TLS.Certificates}} {
		t.Run(name, func(t *testing.T) {
			s, p := guarded(t, secure)
			oldest := dial(t, s)
			for range 19 {
				dial(t, s)
			}
			conn := dial(t, s)
			if secure != nil {
				conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
			}
			require.Equal(t, http.StatusOK, statusAt(t, conn, "/"))
			_, err := io.ReadAll(oldest)
			require.NoError(t, err, "the server has closed the connection")
			require.LessOrEqual(t, p.Stats().Connections, 8)
			require.GreaterOrEqual(t, p.Stats().Evicted, uint64(13))
		})
	}
}

func TestBusyConnectionsAreKeptAndLeaveRoomForProbes(t *testing.T) {
	s, p := guarded(t, nil)
	for range 7 {
		require.Equal(t, http.StatusOK, statusAt(t, dial(t, s), "/hold"))
	}
	require.Equal(t, http.StatusServiceUnavailable, statusAt(t, dial(t, s), "/hold"))
	for range 2 {
		require.Equal(t, http.StatusOK, statusAt(t, dial(t, s), "/ready"))
	}
	require.Equal(t, 7, p.Stats().Requests)
	require.EqualValues(t, 1, p.Stats().Refused[TooManyConnections])
}

func TestAServerClosesWhileAConnectionWaitsForRoom(t *testing.T) {
	server := &http.Server{Addr: "127.0.0.1:0", Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})}
	s, err := Start(server, newPort(Limits{Connections: 1}), func(err error) { t.Error(err) })
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, statusAt(t, dial(t, s), "/"))
	dial(t, s)
	require.Eventually(t, s.connSource.(ownListener).gate.crowded.Load, time.Minute, time.Millisecond)
	s.Close()
}

// polled returns a port on which long polls have arrived for twenty seconds, and how many of the polls
// are open. It must run in a synctest bubble.
func polled(t *testing.T, limits Limits, m Memory, path func(i int) string) (p *Port, open int) {
	p = newPort(limits)
	p.cfg.Now, p.cfg.Memory = time.Now, m
	for i := range 200 {
		open += offer(t, p, 1, path(i), false)
		time.Sleep(100 * time.Millisecond)
	}
	return p, open
}

func TestRequestsThatWaitLeaveRoomForShortRequests(t *testing.T) {
	paths := map[string]func(int) string{
		"one path":  func(int) string { return "/poll" },
		"own paths": func(i int) string { return fmt.Sprint("/poll/", i) },
	}
	for title, c := range map[string]struct {
		connections int
		live        int64
		polls       int
	}{
		"all is free":         {Unlimited, 60, 200},
		"memory is low":       {Unlimited, 70, 29},
		"connections are low": {160, 60, 123},
	} {
		for name, path := range paths {
			var p *Port
			t.Run(title+", "+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var open int
					p, open = polled(t, Limits{Connections: c.connections, Requests: 40}, &memory{limit: 100, live: c.live}, path)
					require.InDelta(t, c.polls, open, 3)
					require.Equal(t, open, p.Stats().Requests)
					require.Equal(t, 10, offer(t, p, 10, "/orders", false))
					require.Equal(t, 5, offer(t, p, 5, "/events", true), "streams keep their places")
				})
				require.Zero(t, p.Stats().Requests)
				require.Empty(t, p.waitingByKind)
				require.Zero(t, p.recent.Len())
			})
		}
	}
}

func TestWaitingRequestsCountDuringAShortageOfMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, open := polled(t, Limits{Connections: Unlimited, Requests: 1024}, &memory{limit: 100, live: 91}, func(i int) string { return fmt.Sprint("/", i) })
		require.Equal(t, 64, open)
	})
}
