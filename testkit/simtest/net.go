package simtest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/remote/transport"
)

// Errors of the simulated network, as handlers and dialers see them.
var (
	errRefused   = error(syscall.ECONNREFUSED)
	errTimedOut  = error(syscall.ETIMEDOUT)
	errReset     = error(syscall.ECONNRESET)
	errNoHost    = errors.New("no such host")
	errCancelled = errors.New("dial was cancelled")
)

const (
	dialTries    = 5           // attempts after which a dial over a cut link times out
	dialRetry    = time.Second // interval between the attempts of a dial
	minStall     = 200 * time.Millisecond
	keepaliveMin = 15 * time.Second // shortest time for keepalive to detect a dead peer
	keepaliveMax = 60 * time.Second // longest time for keepalive to detect a dead peer

	firstDialerPort = 50_000
	firstProxyPort  = 20_000
)

// network is everything between the nodes: a link for each ordered pair, and the
// connections that run over the links.
type network struct {
	w         *World
	rng       *rand.Rand
	listeners map[string]*listener
	conns     []*conn // connections with at least one open end, oldest first
	lastConn  uint64
	lastPort  int
	// healed counts the calls of World.Heal. See World.unlessHealed.
	healed int
}

// link holds the faults of the network path from one node to another, in that direction only.
type link struct {
	cuts      int           // number of active faults that cut this link
	rejects   int           // number of active faults that refuse new connections
	clogged   int64         // virtual time until which the link holds back new traffic
	far       time.Duration // extra latency set by World.Distance
	disturbed time.Duration // virtual time when the link's last fault ends; 0 if none
}

func (l *link) refuses() bool { return l.rejects > 0 }

func newNetwork(w *World) *network {
	return &network{w: w, rng: w.Rand("net"), listeners: map[string]*listener{}}
}

func (n *network) link(from, to *Node) *link {
	for len(from.links) <= to.number {
		from.links = append(from.links, &link{})
	}
	return from.links[to.number]
}

// blocked reports whether traffic from the first node to the second is blocked, because the link is
// cut or the receiver is powered off.
func (n *network) blocked(from, to *Node) bool {
	return to.poweredOff || n.link(from, to).cuts > 0
}

// latency returns a random one-way latency from the first node to the second.
func (n *network) latency(from, to *Node) time.Duration {
	s := &n.w.swarm
	d := s.LatencyBase + time.Duration(float64(s.LatencyTail)*n.rng.ExpFloat64())
	if n.rng.Float64() < s.Stall {
		d += minStall << n.rng.IntN(4)
	}
	if from == to {
		d /= 20
	}
	l := n.link(from, to)
	return max(d+l.far, time.Duration(l.clogged-n.w.now))
}

func (n *network) between(lo, hi time.Duration) time.Duration {
	return lo + time.Duration(n.rng.Int64N(int64(hi-lo)+1))
}

func (n *network) cut(from, to *Node) { n.link(from, to).cuts++ }

// mend undoes one cut of a link. When no cut remains, stalled connections resume after a delay,
// because TCP notices the repair only when it retransmits.
func (n *network) mend(from, to *Node) {
	l := n.link(from, to)
	if l.cuts == 0 {
		return
	}
	n.w.disturb(l, 0)
	l.cuts--
	if l.cuts == 0 {
		n.flow(from, to)
	}
}

// flow schedules a retransmission on every stalled connection between the two nodes.
func (n *network) flow(from, to *Node) {
	for _, c := range n.conns {
		for _, e := range c.ends {
			if e.node == from && e.peer.node == to || e.node == to && e.peer.node == from {
				e.retransmit()
			}
		}
	}
}

// processGone removes the listeners and connections of the dead process p. If told is true, the
// machine is still running and closes the connections. Otherwise the peers aren't notified.
func (n *network) processGone(p *process, told bool) {
	for addr, l := range n.listeners {
		if l.p == p {
			delete(n.listeners, addr)
		}
	}
	for _, c := range slices.Clone(n.conns) {
		for _, e := range c.ends {
			if e.p == p && !e.gone {
				e.abandon(told)
			}
		}
	}
}

// nodeBack resumes the stalled connections to a machine that has been powered on again.
func (n *network) nodeBack(back *Node) {
	for _, other := range n.w.nodes {
		if !n.blocked(other, back) {
			n.flow(other, back)
		}
	}
}

func (n *network) node(host string) *Node {
	for _, node := range n.w.nodes {
		if node.name == host {
			return node
		}
	}
	return nil
}

// processNetwork is the network as one process sees it.
type processNetwork struct {
	n *network
	p *process
}

// Transport returns the network for the node's current process: the bytes are real, and
// everything between the sockets is simulated.
func (n *Node) Transport() transport.Transport { return processNetwork{n.w.net, n.running()} }

type listener struct {
	n      *network
	p      *process
	addr   string
	accept func(transport.Conn)
}

func (l *listener) Addr() string { return l.addr }

func (l *listener) Close() {
	if l.n.listeners[l.addr] == l {
		delete(l.n.listeners, l.addr)
	}
}

func (t processNetwork) Listen(addr string, accept func(transport.Conn)) (transport.Listener, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, fmt.Errorf("listen %q: %w", addr, err)
	}
	if host != "" && host != "0.0.0.0" && host != t.p.node.name {
		return nil, fmt.Errorf("listen %q: the simulated host is %q", addr, t.p.node.name)
	}
	if port == "0" {
		t.n.lastPort++
		port = fmt.Sprint(40000 + t.n.lastPort)
	}
	l := &listener{n: t.n, p: t.p, addr: net.JoinHostPort(t.p.node.name, port), accept: accept}
	if t.p.dead {
		return l, nil
	}
	if t.n.listeners[l.addr] != nil {
		return nil, fmt.Errorf("listen %q: address is in use", l.addr)
	}
	t.n.listeners[l.addr] = l
	return l, nil
}

type dial struct {
	t    processNetwork
	addr string
	to   *Node
	done func(transport.Conn, error)
	over bool
}

func (t processNetwork) Dial(addr string, done func(transport.Conn, error)) (cancel func()) {
	d := &dial{t: t, addr: addr, done: done}
	host, _, err := net.SplitHostPort(addr)
	if err == nil {
		d.to = t.n.node(host)
	}
	if d.to == nil {
		d.end(nil, errNoHost, t.n.between(0, 50*time.Millisecond))
		return d.cancel
	}
	d.syn(0)
	return d.cancel
}

func (d *dial) cancel() {
	if !d.over {
		d.end(nil, errCancelled, 0)
	}
}

// end completes the dial. After the given delay, the dialer's callback receives the connection e,
// or err.
func (d *dial) end(e *end, err error, after time.Duration) {
	d.over = true
	p := d.t.p
	if p.dead || d.t.n.w.closed {
		if e != nil {
			e.abandon(true)
		}
		return
	}
	d.t.n.w.push(event{kind: kindNet, proc: p, label: "dialled " + d.addr, call: func() {
		if err != nil {
			d.done(nil, fmt.Errorf("dial %s: %w", d.addr, err))
			return
		}
		d.done(e, nil)
	}}, after+p.turnDelay())
}

// syn simulates one TCP connection attempt; try counts the attempts from 0. If the link is blocked,
// it retries, up to dialTries attempts in total.
func (d *dial) syn(try int) {
	n, from := d.t.n, d.t.p.node
	n.w.after(n.latency(from, d.to), kindNet, "syn "+from.name+">"+d.addr, uint64(try), func() {
		switch {
		case d.over:
		case n.blocked(from, d.to) || n.blocked(d.to, from):
			if try+1 == dialTries {
				d.end(nil, errTimedOut, 0)
				return
			}
			n.w.after(dialRetry, kindNet, "syn again", uint64(try), func() { d.syn(try + 1) })
		case n.listeners[d.addr] == nil || n.link(from, d.to).refuses():
			d.end(nil, errRefused, n.latency(d.to, from))
		default:
			d.connect(n.listeners[d.addr])
		}
	})
}

func (d *dial) connect(l *listener) {
	n := d.t.n
	c := n.newConn(d.t.p, l.p, l.addr)
	client, server := c.ends[0], c.ends[1]
	n.w.push(event{kind: kindNet, proc: l.p, label: "accept from " + d.t.p.node.name, arg: c.id, call: func() {
		if server.gone {
			return
		}
		l.accept(server)
	}}, l.p.turnDelay())
	d.end(client, nil, n.latency(d.to, d.t.p.node))
}
