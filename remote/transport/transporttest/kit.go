package transporttest

import (
	"encoding/binary"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/remote/transport"
)

// Open returns the transports of two nodes, and the address at which the second one listens.
type Open func(t *testing.T) (dialer, listener transport.Transport, addr string)

// Run runs the conformance tests on the transports that open returns. If a transport omits a
// required callback, Run hangs until the test times out.
func Run(t *testing.T, open Open) {
	t.Helper()
	for _, c := range []struct {
		title string
		want  uint64 // number of integers that each end of the connection expects
		check func(t *testing.T, p *pair)
	}{
		{"bytes arrive in order, in both directions at once", many, checkOrder},
		{"an inline flush keeps the order", many, checkInline},
		{"the end that closes learns of no error, the other one does", 1, checkClose},
		{"connections outlive their listener", 1, checkListener},
	} {
		t.Run(c.title, func(t *testing.T) { c.check(t, connect(t, open, c.want)) })
	}
	t.Run("a connection closed before it starts", func(t *testing.T) { checkClosedBeforeStart(t, open) })
	t.Run("nobody listens", func(t *testing.T) {
		dialer, listener, addr := open(t)
		l, err := listener.Listen(addr, func(transport.Conn) {})
		require.NoError(t, err)
		l.Close()
		_, err = dial(dialer, l.Addr())
		require.Error(t, err)
	})
}

// pair holds both ends of an open test connection.
type pair struct {
	from             transport.Transport
	listener         transport.Listener
	dialed, accepted *node
}

func connect(t *testing.T, open Open, want uint64) *pair {
	t.Helper()
	dialer, listener, addr := open(t)
	accepted := make(chan *node, 1)
	l, err := listener.Listen(addr, func(c transport.Conn) {
		n := newNode(c, want)
		c.Start(n)
		accepted <- n
	})
	require.NoError(t, err)
	t.Cleanup(l.Close)
	c, err := dial(dialer, l.Addr())
	require.NoError(t, err)
	p := &pair{from: dialer, listener: l, dialed: newNode(c, want), accepted: <-accepted}
	c.Start(p.dialed)
	return p
}

// dial connects to addr, and waits for the result. It deliberately deadlocks if the transport calls
// done synchronously, because a real node may hold a lock during Dial that the callback needs.
func dial(from transport.Transport, addr string) (transport.Conn, error) {
	type outcome struct {
		conn transport.Conn
		err  error
	}
	came := make(chan outcome)
	cancel := from.Dial(addr, func(c transport.Conn, err error) { came <- outcome{c, err} })
	o := <-came
	cancel() // must be harmless after done has been called
	return o.conn, o.err
}

// node is a test handler that writes consecutive integers, and checks that the integers it reads
// are consecutive.
type node struct {
	conn transport.Conn

	mu      sync.Mutex
	pending [][]byte
	written uint64

	rest []byte
	read uint64
	// want is the number of integers that this end expects to read. The channel node.all is closed
	// when they have arrived.
	want uint64
	all  chan struct{}

	reading, writing atomic.Int32
	wrong            atomic.Pointer[string]
	ended            chan error
}

func newNode(c transport.Conn, want uint64) *node {
	return &node{conn: c, want: want, all: make(chan struct{}), ended: make(chan error, 2)}
}

func (n *node) fail(why string) { n.wrong.CompareAndSwap(nil, &why) }

// put queues the next count integers for writing, split into slices of uneven sizes.
func (n *node) put(count int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var b []byte
	for range count {
		b = binary.BigEndian.AppendUint64(b, n.written)
		n.written++
	}
	for size := 1; len(b) > 0; size = 3*size + 1 {
		cut := min(size, len(b))
		n.pending = append(n.pending, b[:cut])
		b = b[cut:]
	}
}

func (n *node) Outgoing() [][]byte {
	if n.writing.Add(1) > 1 {
		n.fail("calls of Outgoing overlap")
	}
	defer n.writing.Add(-1)
	n.mu.Lock()
	defer n.mu.Unlock()
	pieces := n.pending
	n.pending = nil
	return pieces
}

func (n *node) Data(b []byte) {
	if n.reading.Add(1) > 1 {
		n.fail("calls of Data overlap")
	}
	defer n.reading.Add(-1)
	if len(b) == 0 {
		n.fail("a piece without a byte")
	}
	for n.rest = append(n.rest, b...); len(n.rest) >= 8; n.rest = n.rest[8:] {
		if binary.BigEndian.Uint64(n.rest) != n.read {
			n.fail("bytes are lost, or out of order")
		}
		n.read++
		if n.read == n.want {
			close(n.all)
		}
	}
}

func (n *node) Closed(err error) {
	if n.reading.Load()+n.writing.Load() > 0 {
		n.fail("Closed comes before the last call of Data or Outgoing has returned")
	}
	n.ended <- err
}

func (n *node) requireRight(t *testing.T) {
	t.Helper()
	if why := n.wrong.Load(); why != nil {
		require.FailNow(t, *why)
	}
}

// end closes the connection from closer's side, and checks that each handler is notified exactly
// once.
func end(t *testing.T, closer, other *node) {
	t.Helper()
	closer.conn.Close()
	closer.conn.Close()
	require.NoError(t, <-closer.ended, "this end has closed it")
	require.Error(t, <-other.ended, "the other end has closed it")
	for _, n := range []*node{closer, other} {
		n.conn.Flush() // must be harmless after the connection has closed
		n.conn.Close()
		require.NotEmpty(t, n.conn.Peer())
		n.requireRight(t)
		require.Empty(t, n.ended, "the end comes once")
	}
}

const many = 100_000 // number of integers sent in the ordering tests (800 kB)

func checkOrder(t *testing.T, p *pair) {
	a, b := p.dialed, p.accepted
	for range many / 1000 {
		for _, n := range []*node{a, b} {
			n.put(1000)
			n.conn.Flush()
		}
	}
	<-a.all
	<-b.all
	end(t, a, b)
}

func checkInline(t *testing.T, p *pair) {
	a, b := p.dialed, p.accepted
	inline, ok := a.conn.(transport.InlineConn)
	for k := range many / 1000 {
		a.put(1000)
		if ok && k%3 == 0 {
			inline.FlushInline()
		} else {
			a.conn.Flush()
		}
	}
	<-b.all
	end(t, b, a)
}

func checkClose(t *testing.T, p *pair) {
	a, b := p.dialed, p.accepted
	a.put(1)
	a.conn.Flush()
	<-b.all
	end(t, a, b)
}

func checkClosedBeforeStart(t *testing.T, open Open) {
	dialer, listener, addr := open(t)
	accepted := make(chan *node, 1)
	l, err := listener.Listen(addr, func(c transport.Conn) {
		n := newNode(c, 1)
		c.Close()
		c.Start(n)
		accepted <- n
	})
	require.NoError(t, err)
	defer l.Close()
	c, err := dial(dialer, l.Addr())
	b := <-accepted
	require.NoError(t, <-b.ended)
	b.requireRight(t)
	if err != nil {
		return // the dialer noticed the close during its handshake
	}
	a := newNode(c, 1)
	c.Start(a)
	require.Error(t, <-a.ended)
	a.requireRight(t)
}

func checkListener(t *testing.T, p *pair) {
	p.listener.Close()
	p.listener.Close()
	_, err := dial(p.from, p.listener.Addr())
	require.Error(t, err)
	a, b := p.dialed, p.accepted
	a.put(1)
	a.conn.Flush()
	<-b.all
	end(t, b, a)
}
