package memnet

import (
	"errors"
	"sync"

	"github.com/troupe-go/troupe/remote/transport"
)

var errClosedByPeer = errors.New("the other end closed the connection")

// pipe is a connection: two ends, and a goroutine for each direction.
type pipe struct {
	net     *Network
	link    *link
	ends    [2]*conn // the dialing end, then the accepting end
	writers sync.WaitGroup
	done    chan struct{}

	mu     sync.Mutex
	over   bool
	reason [2]error
}

// conn is one end of an in-memory connection. It implements transport.Conn.
type conn struct {
	pipe    *pipe
	local   string
	peer    string
	wake    chan struct{}
	started chan struct{}
	h       transport.Handler
}

func newPipe(n *Network, l *link, from, to string) *pipe {
	p := &pipe{net: n, link: l, done: make(chan struct{})}
	addrs := [2]string{from, to}
	for i, local := range addrs {
		p.ends[i] = &conn{pipe: p, local: local, peer: addrs[1-i], wake: make(chan struct{}, 1), started: make(chan struct{})}
	}
	return p
}

func (p *pipe) run() {
	p.writers.Add(2)
	go p.carry(0, 1)
	go p.carry(1, 0)
}

func (c *conn) Peer() string { return c.peer }

// MakeLifeline implements transport.LifelineConn. All nodes share one process, so a connection
// never reports io.EOF, the sign that the peer's process has exited.
func (c *conn) MakeLifeline() (local, remote string) { return c.local, c.peer }

func (c *conn) Start(h transport.Handler) {
	c.h = h
	close(c.started)
}

func (c *conn) Flush() {
	select {
	case c.wake <- struct{}{}:
	default: // a wake-up is already pending
	}
}

func (c *conn) Close() { c.pipe.end(c, errClosedByPeer) }

// end closes the connection. by is the side that called Close, or nil if the network broke the
// connection. The handler of by is closed without an error; any other side receives reason.
func (p *pipe) end(by *conn, reason error) {
	p.mu.Lock()
	if p.over {
		p.mu.Unlock()
		return
	}
	p.over = true
	for i, c := range p.ends {
		if c != by {
			p.reason[i] = reason
		}
	}
	p.mu.Unlock()
	close(p.done)
	p.net.mu.Lock()
	delete(p.link.pipes, p)
	p.link.changed.Broadcast()
	p.net.mu.Unlock()
}

func (p *pipe) isOver() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.over
}

// carry waits until both ends have started, and then copies bytes from p.ends[from] to p.ends[to].
// When the connection closes, it calls Closed on the sender's handler.
func (p *pipe) carry(from, to int) {
	out, in := p.ends[from], p.ends[to]
	for _, c := range []*conn{out, in} {
		select {
		case <-c.started:
		case <-p.done:
		}
	}
	p.keepCarrying(from, to, nil)
}

// keepCarrying is the copy loop for one direction of a connection. It first delivers pieces, which
// were already fetched from the sender. If the receiver's handler calls runtime.Goexit, the loop
// continues on a new goroutine.
func (p *pipe) keepCarrying(from, to int, pieces [][]byte) {
	out, in := p.ends[from], p.ends[to]
	receiving := false
	defer func() {
		if receiving {
			out.Flush() // the sending end may have more bytes to fetch
			go p.keepCarrying(from, to, pieces)
		}
	}()
	deliver := func() {
		receiving = true
		for len(pieces) > 0 {
			b := pieces[0]
			pieces = pieces[1:]
			in.h.Data(b)
		}
		receiving = false
	}
	deliver()
	for !p.isOver() {
		select {
		case <-out.wake:
		case <-p.done:
			continue
		}
		for p.flows() {
			pieces = out.h.Outgoing()
			if len(pieces) == 0 {
				break
			}
			deliver()
		}
	}
	// Wait for the opposite direction too, so that the handler receives no Data after Closed.
	p.writers.Done()
	p.writers.Wait()
	p.mu.Lock()
	reason := p.reason[from]
	p.mu.Unlock()
	<-out.started
	out.h.Closed(reason)
}

// flows waits while the link is stalled, and reports whether the connection is still
// open.
func (p *pipe) flows() bool {
	p.net.mu.Lock()
	for p.link.stalled && !p.isOver() {
		p.link.changed.Wait()
	}
	p.net.mu.Unlock()
	return !p.isOver()
}
