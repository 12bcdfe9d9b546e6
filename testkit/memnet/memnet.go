package memnet

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"syscall"

	"github.com/troupe-go/troupe/remote/transport"
)

// ErrCut is the error of connections between nodes that were cut apart.
var ErrCut = errors.New("the network is cut between the two nodes")

// Network connects nodes in memory. Make one with [New]; it is safe for concurrent use.
type Network struct {
	mu        sync.Mutex
	listeners map[string]*listener
	lastPort  int
	links     map[[2]string]*link
}

// link is the state of the link between two nodes. The lock of the network guards it.
type link struct {
	cut     bool
	stalled bool
	changed *sync.Cond
	pipes   map[*pipe]struct{}
}

// New returns an empty network in which all nodes can connect.
func New() *Network {
	return &Network{listeners: map[string]*listener{}, links: map[[2]string]*link{}, lastPort: 40_000}
}

// Node returns the transport of the node that advertises the address addr.
func (n *Network) Node(addr string) transport.Transport { return &node{net: n, addr: addr} }

// Cut breaks all connections between two nodes and prevents new ones.
func (n *Network) Cut(a, b string) {
	n.change(a, b, func(l *link) { l.cut = true })
	n.Break(a, b)
}

// Break breaks all connections between two nodes. New ones are possible at once.
func (n *Network) Break(a, b string) {
	n.mu.Lock()
	l := n.link(a, b)
	pipes := l.pipes
	l.pipes = map[*pipe]struct{}{}
	n.mu.Unlock()
	for p := range pipes { //det:ok a test's network, on real goroutines
		p.end(nil, ErrCut)
	}
}

// Stall holds back all bytes between nodes a and b until [Network.Heal] is called. Their
// connections stay open.
func (n *Network) Stall(a, b string) { n.change(a, b, func(l *link) { l.stalled = true }) }

// Heal undoes Cut and Stall.
func (n *Network) Heal(a, b string) {
	n.change(a, b, func(l *link) { l.cut, l.stalled = false, false })
}

func (n *Network) change(a, b string, f func(*link)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.link(a, b)
	f(l)
	l.changed.Broadcast()
}

// link returns the link between two nodes. The caller holds the lock.
func (n *Network) link(a, b string) *link {
	if b < a {
		a, b = b, a
	}
	l := n.links[[2]string{a, b}]
	if l == nil {
		l = &link{changed: sync.NewCond(&n.mu), pipes: map[*pipe]struct{}{}}
		n.links[[2]string{a, b}] = l
	}
	return l
}

// node is the transport of one node.
type node struct {
	net  *Network
	addr string
}

type listener struct {
	net    *Network
	addr   string
	accept func(transport.Conn)
}

func (m *node) Listen(addr string, accept func(transport.Conn)) (transport.Listener, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	n := m.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if port == "0" {
		n.lastPort++
		addr = net.JoinHostPort(host, strconv.Itoa(n.lastPort))
	}
	if n.listeners[addr] != nil {
		return nil, fmt.Errorf("listen at %s: %w", addr, syscall.EADDRINUSE)
	}
	l := &listener{net: n, addr: addr, accept: accept}
	n.listeners[addr] = l
	return l, nil
}

func (l *listener) Addr() string { return l.addr }

func (l *listener) Close() {
	l.net.mu.Lock()
	defer l.net.mu.Unlock()
	if l.net.listeners[l.addr] == l {
		delete(l.net.listeners, l.addr)
	}
}

// Dial connects to the node that listens at addr. An attempt takes no time, so there is nothing
// to cancel.
func (m *node) Dial(addr string, done func(transport.Conn, error)) (cancel func()) {
	go m.connect(addr, done)
	return func() {}
}

func (m *node) connect(addr string, done func(transport.Conn, error)) {
	n := m.net
	n.mu.Lock()
	to, between := n.listeners[addr], n.link(m.addr, addr)
	if between.cut || to == nil {
		var err error = syscall.ECONNREFUSED
		if between.cut {
			err = ErrCut
		}
		n.mu.Unlock()
		done(nil, fmt.Errorf("dial %s: %w", addr, err))
		return
	}
	p := newPipe(n, between, m.addr, addr)
	between.pipes[p] = struct{}{}
	n.mu.Unlock()
	p.run()
	to.accept(p.ends[1])
	done(p.ends[0], nil)
}
