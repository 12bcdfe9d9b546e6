package service_test

import (
	"context"
	"net"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
	"github.com/troupe-go/troupe/internal/testing/short"
)

// idleServer is a node whose handlers wait for one byte that never arrives.
type idleServer struct {
	*troupe.Node
	entered chan struct{}  // receives a value from each handler that has started
	ended   sync.WaitGroup // counts the handlers whose contexts haven't been cancelled
}

// serveIdle starts an idleServer on l. observe is called for each connection, one at a time.
func serveIdle(t testing.TB, l net.Listener, observe func(net.Conn)) *idleServer {
	s := &idleServer{entered: make(chan struct{})}
	var observing sync.Mutex // handlers start in turn, but the race detector can't see an order that TCP imposes
	s.Node = startWithSockets(t, troupe.Settings{}, func(n *troupe.Node) error {
		return n.ServeConns(l, func(ctx context.Context, conn net.Conn) {
			observing.Lock()
			observe(conn)
			observing.Unlock()
			s.ended.Add(1)
			context.AfterFunc(ctx, s.ended.Done)
			s.entered <- struct{}{}
			_, _ = conn.Read(make([]byte, 1))
		}, troupe.ConnsConfig{ConnectionsMax: -1})
	})
	return s
}

// open dials count connections, and returns them once their handlers are running.
func (s *idleServer) open(count int, dial func() net.Conn) []net.Conn {
	conns := make([]net.Conn, count)
	for i := range conns {
		conns[i] = dial()
		<-s.entered
	}
	return conns
}

// close closes conns, and waits until their handlers have returned.
func (s *idleServer) close(conns []net.Conn) {
	for _, conn := range conns {
		_ = conn.Close()
	}
	s.ended.Wait()
}

// dialerOf returns a function that dials l. Closing such a connection frees its port at once, so
// that thousands of them don't use up the machine's ports.
func dialerOf(t testing.TB, l net.Listener) func() net.Conn {
	return func() net.Conn {
		conn, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
		require.NoError(t, err)
		require.NoError(t, conn.SetLinger(0))
		return conn
	}
}

// affordable returns count, or fewer if the process can't hold both ends of that many sockets.
func affordable(count int) int {
	const spare = 200
	if limit := int(httpserver.ResourcesOf(0).Descriptors); limit > spare {
		return min(count, (limit-spare)/2)
	}
	return count
}

// trackedConn is a connection to which a test can hold a weak pointer.
type trackedConn struct{ net.Conn }

type trackingListener struct{ net.Listener }

func (l trackingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &trackedConn{conn}, nil
}

func TestIdleConnectionsLeaveNothingBehind(t *testing.T) {
	check := func(t *testing.T, l net.Listener, count int, dial func() net.Conn) {
		var served []weak.Pointer[trackedConn]
		s := serveIdle(t, trackingListener{l}, func(conn net.Conn) { served = append(served, weak.Make(conn.(*trackedConn))) })
		conns := s.open(count, dial)
		name := l.Addr().String()
		require.EqualValues(t, count, listenerMetric(s.Node, "connections")[name])
		s.close(conns)
		require.Zero(t, listenerMetric(s.Node, "connections")[name])
		// A goroutine that remained would keep its connection reachable too. Nothing signals the end of
		// a goroutine, so this has to poll. The node is still running.
		require.Eventually(t, func() bool {
			runtime.GC()
			return !slices.ContainsFunc(served, func(conn weak.Pointer[trackedConn]) bool { return conn.Value() != nil })
		}, patience, time.Millisecond)
	}
	t.Run("in memory", func(t *testing.T) {
		l := newPipeListener()
		check(t, l, 10_000, l.dial)
	})
	t.Run("over TCP", func(t *testing.T) {
		short.Skip(t, "it opens thousands of sockets")
		l := listenTCP(t)
		check(t, l, affordable(10_000), dialerOf(t, l))
	})
}

// BenchmarkIdleConnection reports the heap and the stacks that one idle TCP connection needs,
// including the client's end. Run it with -benchtime 1x, because Go reuses the memory of goroutines.
func BenchmarkIdleConnection(b *testing.B) {
	inUse := func() float64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc + m.StackInuse)
	}
	l, entered := listenTCP(b), make(chan struct{})
	startWithSockets(b, troupe.Settings{}, func(n *troupe.Node) error {
		return n.ServeConns(l, func(_ context.Context, conn net.Conn) {
			entered <- struct{}{}
			_, _ = conn.Read(make([]byte, 1))
		}, troupe.ConnsConfig{ConnectionsMax: -1})
	})
	s, count := &idleServer{entered: entered}, affordable(5000)
	s.close(s.open(1, dialerOf(b, l))) // waits until the node is ready
	for b.Loop() {
		before := inUse()
		conns := s.open(count, dialerOf(b, l))
		b.ReportMetric((inUse()-before)/float64(count), "B/conn")
		s.close(conns)
	}
}
