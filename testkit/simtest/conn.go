package simtest

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/troupe-go/troupe/remote/transport"
)

// conn is one connection. It has two ends, and between them two pipes in which bytes keep
// their order and aren't lost while the connection lasts.
type conn struct {
	n    *network
	id   uint64
	ends [2]*end
	// broken is set once the network has broken the connection. Bytes that are sent afterwards are
	// lost.
	broken bool
	// deliversLate is set if the bytes that were in flight when the connection broke are still
	// delivered, possibly late.
	deliversLate bool
	// proxied is set if the connection passes through a proxy. The accepting side then sees the
	// proxy's port instead of the dialer's, and a lifeline's reset arrives as an orderly close.
	proxied bool
}

// end is one side of a connection, with the pipe to the other side. It is the
// transport.Conn of its process.
type end struct {
	c    *conn
	p    *process
	node *Node
	peer *end
	name string // trace label of the outgoing direction, such as "a>b"

	local, remote string // the addresses of both ends, as this end sees them
	lifeline      bool   // set for a lifeline, whose Close sends a TCP reset

	h        transport.Handler
	flushing bool // an event that fetches outgoing bytes is scheduled
	full     bool // sending is paused because the send window is full
	// wroteAfterBreak is set by the first write after the connection has broken. Only that write
	// schedules a timeout error.
	wroteAfterBreak bool
	gone            bool // this end is closed or has failed, or its process is dead

	// queue holds the segments in flight from this end to the peer.
	queue    []segment
	armed    bool // the arrival of the first queued segment is scheduled
	lastAt   int64
	busyTill int64 // virtual time at which all queued bytes are transmitted
	inFlight int
	window   int
	stalled  bool // delivery is suspended by a cut link until a retransmission
	// stall identifies the current timeout for a blocked link. Incrementing it cancels the timeouts
	// that were scheduled earlier.
	stall uint64
	// ackBlocked is set if the bytes that this end sent have arrived, but can't be acknowledged
	// because the link is cut in the opposite direction.
	ackBlocked bool
	unacked    int // bytes the peer read while acknowledgements were blocked

	in            []byte // received bytes not yet passed to the handler
	dataScheduled bool   // delivery of received bytes to the handler is scheduled
	last          bool   // report EOF once the handler has read the buffered bytes
}

// segment is a piece of the stream that arrives as a whole.
type segment struct {
	at  int64
	b   []byte
	end error // EOF or reset that ends the stream; nil for data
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
	e.p.noteHandler(h)
	e.scheduleData()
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

// pump fetches outgoing bytes from the handler and sends them, until there are no more or the send
// window is full.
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
		if e.wroteAfterBreak {
			return
		}
		e.wroteAfterBreak = true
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

// enqueue schedules s for delivery to the peer. On a slow link it splits s into parts, so that the
// receiver sees steady progress, as with TCP. All parts use the same latency, so splitting neither
// consumes random numbers nor delays the last byte.
func (e *end) enqueue(s segment) {
	n := e.c.n
	from := max(e.busyTill, n.w.now)
	until := e.reserveLink(len(s.b))
	latency := int64(n.latency(e.node, e.peer.node))
	for parts := min((until-from+maxSegmentTime-1)/maxSegmentTime, int64(len(s.b))); parts > 1; parts-- {
		size := int64(len(s.b)) / parts
		from += (until - from) / parts
		e.queue = append(e.queue, segment{at: max(e.lastAt, from+latency), b: s.b[:size]})
		s.b = s.b[size:]
	}
	// Latencies are random, but a segment must not overtake the previous one.
	s.at = max(e.lastAt, until+latency)
	e.lastAt = s.at
	e.queue = append(e.queue, s)
	e.arm()
}

// reserveLink reserves the link for the given number of bytes, and returns the virtual time at
// which their transmission is complete. The connections that are sending on the link share its
// bandwidth equally.
func (e *end) reserveLink(bytes int) int64 {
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

// arm schedules the arrival of the first segment in e.queue, unless it is already scheduled or
// delivery is stalled.
func (e *end) arm() {
	if e.armed || e.stalled || len(e.queue) == 0 {
		return
	}
	e.armed = true
	w := e.c.n.w
	head := e.queue[0]
	w.after(time.Duration(head.at-w.now), kindDeliver, e.name, e.digest(head.b), e.arrive)
}

// arrive delivers the first segment in e.queue to the other end. If the link is blocked, it stalls
// the delivery instead.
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
		e.arm() // resetWithLateData has postponed the segment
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
	peer.scheduleData()
	if n.blocked(peer.node, e.node) {
		e.ackBlocked = true
		e.timeout()
	}
	e.arm()
}

// answerReset handles a segment that arrives after the peer has closed or died. As in TCP, the
// sender of data receives a reset, unless the return link is blocked.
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

// stalls suspends delivery from e because the link is blocked, and starts the timeout after which
// the connection fails.
func (e *end) stalls() {
	e.stalled = true
	e.timeout()
}

func (e *end) timeout() {
	n := e.c.n
	e.stall++
	stall := e.stall
	n.w.after(n.between(n.w.swarm.Patience/2, n.w.swarm.Patience), kindNet, "user timeout", e.c.id, func() {
		if e.stall == stall && (e.stalled || e.ackBlocked) && !e.gone {
			e.fails(errTimedOut, 0)
		}
	})
}

// retransmit simulates a TCP retransmission after a cut link is restored. If sending from e is
// stalled, it resumes after a random delay, unless the link is blocked at that time.
func (e *end) retransmit() {
	n := e.c.n
	if !e.stalled && !e.ackBlocked {
		return
	}
	n.w.after(n.between(0, n.w.swarm.Retransmit), kindNet, "retransmit", e.c.id, func() {
		if n.blocked(e.node, e.peer.node) || n.blocked(e.peer.node, e.node) {
			return
		}
		e.stall++
		e.stalled, e.ackBlocked = false, false
		acked := e.unacked
		e.unacked = 0
		e.release(acked)
		e.arm()
	})
}

// scheduleData schedules an event that passes the received bytes to the connection's handler.
func (e *end) scheduleData() {
	if e.dataScheduled || e.h == nil || e.gone || len(e.in) == 0 {
		return
	}
	e.dataScheduled = true
	e.event("data", e.p.turnDelay(), func() {
		e.dataScheduled = false
		if e.gone {
			return
		}
		b := e.in
		e.in = nil
		e.h.Data(b)
		poison(b) // exposes a handler that keeps b after Data returns
		if e.peer.ackBlocked {
			e.peer.unacked += len(b)
		} else {
			e.peer.release(len(b))
		}
		if e.last {
			e.fails(io.EOF, 0)
		}
	})
}

// poison overwrites b with garbage, to expose code that uses the buffer after it has become
// invalid. b must not be empty.
func poison(b []byte) {
	b[0] = 0xdb
	for done := 1; done < len(b); done *= 2 {
		copy(b[done:], b[:done])
	}
}

// release acknowledges n sent bytes. If that frees capacity in a full send window, sending resumes.
func (e *end) release(n int) {
	e.inFlight = max(0, e.inFlight-n)
	if e.full && e.inFlight < e.window && !e.gone {
		e.full = false
		e.flushing = true
		e.event("pump", e.c.n.latency(e.peer.node, e.node), e.pump)
	}
}

// fails schedules the failure of this end of the connection: after the given delay, the end is
// closed and its handler receives err.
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
		if !e.c.deliversLate {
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
		e.p.forgetHandler(h)
		h.Closed(err)
	})
}

// halfOpen schedules a keepalive timeout on the peer, so that the peer eventually notices that e is
// gone, even if no close or reset reaches it.
func (e *end) halfOpen() {
	n := e.c.n
	if !e.peer.gone {
		e.peer.fails(errTimedOut, n.between(keepaliveMin, keepaliveMax))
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

// finish sends the end of the stream to the peer, behind the bytes in flight. how is the error that
// the peer will see: io.EOF or a reset.
func (e *end) finish(how error) {
	if !e.c.broken {
		e.enqueue(segment{end: how})
	}
	e.halfOpen()
	e.c.forget()
}

// abandon closes this end because its process has died; some bytes in flight may be lost. If told
// is true, the machine is still running and sends an orderly close to the peer.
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

// sever simulates a connection that is broken by the network. A random suffix of the bytes in
// flight is lost, and each end notices independently, through a reset or a keepalive timeout.
func (c *conn) sever() {
	n := c.n
	c.broken = true
	if most := n.w.swarm.Linger; most > 0 && n.rng.IntN(2) == 0 {
		c.resetWithLateData(n.between(0, most))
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
			e.fails(errTimedOut, n.between(keepaliveMin, keepaliveMax))
		}
	}
}

// vanish breaks the connection silently, and drops all bytes in flight. Each end notices only
// through a keepalive or write timeout.
func (c *conn) vanish() {
	c.broken = true
	for _, e := range c.ends {
		e.queue = nil
		e.fails(errTimedOut, c.n.between(keepaliveMin, keepaliveMax))
	}
}

// resetWithLateData resets one random end of the connection within a second, but still delivers the
// bytes that this end has sent, with the extra delay late. The peer may therefore receive old data
// after a new connection has been established.
func (c *conn) resetWithLateData(late time.Duration) {
	n := c.n
	c.deliversLate = true
	writer := c.ends[n.rng.IntN(2)]
	for i := range writer.queue {
		writer.queue[i].at += int64(late)
	}
	writer.lastAt += int64(late)
	writer.peer.queue = nil
	writer.fails(errReset, n.between(0, time.Second))
	writer.peer.fails(errTimedOut, late+n.between(time.Second, keepaliveMin))
}

// forget removes the connection from the network's list once both ends are gone.
func (c *conn) forget() {
	if c.ends[0].gone && c.ends[1].gone {
		c.n.conns = slices.DeleteFunc(c.n.conns, func(o *conn) bool { return o == c })
	}
}
