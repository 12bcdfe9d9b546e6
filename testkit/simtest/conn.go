package simtest

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/remote/transport"
)

// conn is one connection. It has two ends, and between them two pipes in which bytes keep
// their order and aren't lost while the connection lasts.
type conn struct {
	n    *network
	id   uint64
	ends [2]*end
	// broken: the middle is gone; later bytes get lost.
	broken bool
	// lingers: the bytes in flight when it broke still arrive, with a delay.
	lingers bool
	// proxied: the acceptor sees another port than the dialer has, and no reset of a lifeline.
	proxied bool
}

// end is one side of a connection, with the pipe to the other side. It is the
// transport.Conn of its process.
type end struct {
	c    *conn
	p    *process
	node *Node
	peer *end
	name string // of the pipe: "a>b"

	local, remote string // the addresses of both ends, as this end sees them
	lifeline      bool   // Close resets the connection

	h        transport.Handler
	flushing bool // an event that calls Outgoing is scheduled
	full     bool // Outgoing waits until the window has room
	doomed   bool // it writes into a broken connection
	gone     bool // closed, failed, or the process is dead

	// The pipe from here to the peer.
	queue    []segment
	armed    bool // an event for the head of the queue is scheduled
	lastAt   int64
	busyTill int64 // when the last queued byte has entered the link
	inFlight int
	window   int
	stalled  bool   // the link is cut: the head waits for a retransmission
	stall    uint64 // number of stalls, to recognise an old timeout
	mute     bool   // bytes arrived whose acknowledgement is blocked
	unacked  int    // bytes read since then

	in      []byte // bytes that have arrived and not been handed over
	handing bool   // an event that hands them over is scheduled
	last    bool   // the connection ends once in is read
}

// segment is a piece of the stream that arrives as a whole.
type segment struct {
	at  int64
	b   []byte
	end error // what the receiver learns from the last segment; nil for the others
}

func (n *network) newConn(client, server *process, addr string) *conn {
	n.lastConn++
	c := &conn{n: n, id: n.lastConn}
	for i, p := range []*process{client, server} {
		c.ends[i] = &end{c: c, p: p, node: p.node, window: 16 << (10 + n.rng.IntN(6))}
	}
	addrs := [2]string{fmt.Sprintf("%s:%d", client.node.name, firstDialerPort+c.id), addr}
	for i, e := range c.ends {
		e.local, e.remote = addrs[i], addrs[1-i]
		e.peer = c.ends[1-i]
		e.name = e.node.name + ">" + e.peer.node.name
	}
	c.proxied = client.node != server.node && (client.node.proxied || server.node.proxied)
	if c.proxied {
		c.ends[1].remote = fmt.Sprintf("%s:%d", client.node.name, firstProxyPort+c.id)
	}
	n.conns = append(n.conns, c)
	return c
}

func (e *end) Peer() string { return e.peer.node.addr }

// MakeLifeline implements transport.LifelineConn.
func (e *end) MakeLifeline() (local, remote string) {
	e.lifeline = true
	return e.local, e.remote
}

func (e *end) Start(h transport.Handler) {
	if e.h != nil || e.gone {
		if e.gone && e.h == nil && !e.p.dead {
			// The connection ended before it was started; the handler has to be told
			// nevertheless.
			e.h = h
			e.tell(errReset)
		}
		return
	}
	e.h = h
	e.hand()
	e.Flush()
}

func (e *end) Flush() {
	if e.flushing || e.full || e.gone {
		return
	}
	e.flushing = true
	e.event("pump", e.p.turnDelay(), e.pump)
}

// event schedules f in the end's process.
func (e *end) event(label string, after time.Duration, f func()) {
	e.c.n.w.push(event{kind: kindNet, proc: e.p, label: label, arg: e.c.id, call: f}, after)
}

// pump takes bytes from the handler until the window is full.
func (e *end) pump() {
	e.flushing = false
	for !e.gone && e.h != nil {
		if e.inFlight >= e.window {
			e.full = true
			return
		}
		b := bytes.Join(e.h.Outgoing(), nil)
		if len(b) == 0 {
			return
		}
		e.send(b)
	}
}

// send puts bytes on the wire, sometimes in two pieces.
func (e *end) send(b []byte) {
	e.inFlight += len(b)
	n := e.c.n
	if e.c.broken {
		// The bytes are never acknowledged, so the kernel gives up after a time.
		if e.doomed {
			return
		}
		e.doomed = true
		e.fails(errTimedOut, n.between(n.w.swarm.Patience/2, n.w.swarm.Patience))
		return
	}
	if len(b) > 1 && n.rng.Float64() < n.w.swarm.Split {
		at := 1 + n.rng.IntN(len(b)-1)
		e.enqueue(segment{b: b[:at]})
		b = b[at:]
	}
	e.enqueue(segment{b: b})
}

// maxSegmentTime is the longest time for which one segment occupies a link.
const maxSegmentTime = int64(100 * time.Millisecond)

// enqueue adds a segment to the pipe. On a slow link it arrives in parts, so that the receiver sees progress as with TCP.
// The parts share one latency: splitting draws no random number, and the last byte arrives no later.
func (e *end) enqueue(s segment) {
	n := e.c.n
	from := max(e.busyTill, n.w.now)
	until := e.leaves(len(s.b))
	latency := int64(n.latency(e.node, e.peer.node))
	for parts := min((until-from+maxSegmentTime-1)/maxSegmentTime, int64(len(s.b))); parts > 1; parts-- {
		size := int64(len(s.b)) / parts
		from += (until - from) / parts
		e.queue = append(e.queue, segment{at: max(e.lastAt, from+latency), b: s.b[:size]})
		s.b = s.b[size:]
	}
	s.at = max(e.lastAt, until+latency)
	e.lastAt = s.at
	e.queue = append(e.queue, s)
	e.arm()
}

// leaves returns when the last of these bytes has entered the link. All connections with
// bytes to send share the link.
func (e *end) leaves(bytes int) int64 {
	n := e.c.n
	if n.w.swarm.Rate == 0 || e.node == e.peer.node {
		return n.w.now
	}
	sharing := int64(1)
	for _, c := range n.conns {
		for _, o := range c.ends {
			if o != e && o.node == e.node && o.peer.node == e.peer.node && o.busyTill > n.w.now {
				sharing++
			}
		}
	}
	e.busyTill = max(e.busyTill, n.w.now) + int64(bytes)*sharing*int64(time.Second)/int64(n.w.swarm.Rate)
	return e.busyTill
}

// arm schedules the arrival of the head of the queue.
func (e *end) arm() {
	if e.armed || e.stalled || len(e.queue) == 0 {
		return
	}
	e.armed = true
	w := e.c.n.w
	head := e.queue[0]
	w.after(time.Duration(head.at-w.now), kindDeliver, e.name, xxhash.Sum64(head.b), e.arrive)
}

// arrive delivers the head of the queue to the other side, if the link is open.
func (e *end) arrive() {
	e.armed = false
	n, peer := e.c.n, e.peer
	if e.stalled || len(e.queue) == 0 {
		return
	}
	if n.blocked(e.node, peer.node) {
		e.stalls()
		return
	}
	s := e.queue[0]
	if s.at > n.w.now {
		e.arm() // linger has delayed it
		return
	}
	if peer.gone {
		e.answerReset(s)
		return
	}
	e.queue = e.queue[1:]
	if s.end != nil {
		peer.fails(s.end, 0)
		e.queue = nil
		return
	}
	if peer.in == nil {
		peer.in = slices.Clip(s.b)
	} else {
		peer.in = append(peer.in, s.b...)
	}
	peer.hand()
	if n.blocked(peer.node, e.node) {
		e.mute = true
		e.timeout()
	}
	e.arm()
}

// answerReset answers bytes for an end that is gone with a reset.
func (e *end) answerReset(s segment) {
	n := e.c.n
	if n.blocked(e.peer.node, e.node) {
		e.stalls()
		return
	}
	e.queue = nil
	if s.end == nil {
		e.fails(errReset, n.latency(e.peer.node, e.node))
	}
}

// stalls makes the pipe wait for the link, until the sender's kernel gives up.
func (e *end) stalls() {
	e.stalled = true
	e.timeout()
}

func (e *end) timeout() {
	n := e.c.n
	e.stall++
	stall := e.stall
	n.w.after(n.between(n.w.swarm.Patience/2, n.w.swarm.Patience), kindNet, "user timeout", e.c.id, func() {
		if e.stall == stall && (e.stalled || e.mute) && !e.gone {
			e.fails(errTimedOut, 0)
		}
	})
}

// retransmit resumes a stalled pipe some time after a link was restored.
func (e *end) retransmit() {
	n := e.c.n
	if !e.stalled && !e.mute {
		return
	}
	n.w.after(n.between(0, n.w.swarm.Retransmit), kindNet, "retransmit", e.c.id, func() {
		if n.blocked(e.node, e.peer.node) || n.blocked(e.peer.node, e.node) {
			return
		}
		e.stall++
		e.stalled, e.mute = false, false
		acked := e.unacked
		e.unacked = 0
		e.release(acked)
		e.arm()
	})
}

// hand schedules the process to read the bytes that have arrived.
func (e *end) hand() {
	if e.handing || e.h == nil || e.gone || len(e.in) == 0 {
		return
	}
	e.handing = true
	e.event("data", e.p.turnDelay(), func() {
		e.handing = false
		if e.gone {
			return
		}
		b := e.in
		e.in = nil
		e.h.Data(b)
		poison(b) // they were valid during the call only
		if e.peer.mute {
			e.peer.unacked += len(b)
		} else {
			e.peer.release(len(b))
		}
		if e.last {
			e.fails(io.EOF, 0)
		}
	})
}

// poison overwrites b, which isn't empty.
func poison(b []byte) {
	b[0] = 0xdb
	for done := 1; done < len(b); done *= 2 {
		copy(b[done:], b[:done])
	}
}

// release frees room in the sender's window.
func (e *end) release(n int) {
	e.inFlight = max(0, e.inFlight-n)
	if e.full && e.inFlight < e.window && !e.gone {
		e.full = false
		e.flushing = true
		e.event("pump", e.c.n.latency(e.peer.node, e.node), e.pump)
	}
}

// fails ends this side of the connection. Its process learns of it after the given time.
func (e *end) fails(err error, after time.Duration) {
	e.c.n.w.after(after, kindNet, "conn fails on "+e.node.name, e.c.id, func() {
		if e.gone {
			return
		}
		if len(e.in) > 0 && err == io.EOF && !e.p.dead {
			e.last = true // the bytes that arrived before the end are read first
			return
		}
		e.gone = true
		if !e.c.lingers {
			e.queue = nil
		}
		e.tell(err)
		e.halfOpen()
		e.c.forget()
	})
}

func (e *end) tell(err error) {
	h := e.h
	if h == nil || e.p.dead {
		return
	}
	e.event("closed", e.p.turnDelay(), func() {
		if err != nil {
			err = fmt.Errorf("%s: %w", e.Peer(), err)
		}
		h.Closed(err)
	})
}

// halfOpen makes sure that the other side finds out, by its keepalive at the latest, that
// this one is gone.
func (e *end) halfOpen() {
	n := e.c.n
	if !e.peer.gone {
		e.peer.fails(errTimedOut, n.between(keepaliveMi, keepaliveMa))
	}
}

func (e *end) Close() {
	if e.gone {
		return
	}
	e.gone = true
	e.tell(nil)
	if e.lifeline && !e.c.proxied {
		e.finish(errReset)
	} else {
		e.finish(io.EOF)
	}
}

// finish closes the connection for the other side, after the bytes in flight.
func (e *end) finish(how error) {
	if !e.c.broken {
		e.enqueue(segment{end: how})
	}
	e.halfOpen()
	e.c.forget()
}

// abandon ends this side because its process died. If told is true, the kernel closes the
// connection.
func (e *end) abandon(told bool) {
	e.gone = true
	n := e.c.n
	keep := len(e.queue)
	if keep > 0 && n.rng.IntN(2) == 0 {
		keep = n.rng.IntN(keep + 1)
	}
	e.queue = e.queue[:keep]
	if told {
		e.finish(io.EOF)
		return
	}
	e.halfOpen()
	e.c.forget()
}

// sever breaks the connection in the middle: the last of the bytes in flight are lost,
// and each side finds out separately, by its keepalive at the latest.
func (c *conn) sever() {
	n := c.n
	c.broken = true
	if most := n.w.swarm.Linger; most > 0 && n.rng.IntN(2) == 0 {
		c.linger(n.between(0, most))
		return
	}
	for _, e := range c.ends {
		if len(e.queue) > 0 {
			e.queue = e.queue[:n.rng.IntN(len(e.queue)+1)]
		}
		switch n.rng.IntN(3) {
		case 0:
			e.fails(errReset, n.latency(e.peer.node, e.node))
		case 1:
			e.fails(errReset, n.between(0, 3*time.Second))
		default:
			e.fails(errTimedOut, n.between(keepaliveMi, keepaliveMa))
		}
	}
}

// vanish breaks the connection in the middle. Each side finds out by itself, by its keepalive or
// because its kernel gives up.
func (c *conn) vanish() {
	c.broken = true
	for _, e := range c.ends {
		e.queue = nil
		e.fails(errTimedOut, c.n.between(keepaliveMi, keepaliveMa))
	}
}

// linger breaks the connection for one side, which soon finds out and may connect again.
// The other side goes on reading the bytes in flight, which arrive later by late.
func (c *conn) linger(late time.Duration) {
	n := c.n
	c.lingers = true
	writer := c.ends[n.rng.IntN(2)]
	for i := range writer.queue {
		writer.queue[i].at += int64(late)
	}
	writer.lastAt += int64(late)
	writer.peer.queue = nil
	writer.fails(errReset, n.between(0, time.Second))
	writer.peer.fails(errTimedOut, late+n.between(time.Second, keepaliveMi))
}

// forget removes the connection from the network's list once both ends are gone.
func (c *conn) forget() {
	if c.ends[0].gone && c.ends[1].gone {
		c.n.conns = slices.DeleteFunc(c.n.conns, func(o *conn) bool { return o == c })
	}
}
