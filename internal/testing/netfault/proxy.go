package netfault

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

// Direction specifies the faults for one direction of a connection. The zero value means no faults.
type Direction struct {
	// Latency is the delay of every byte, and of the end of the stream. Lowering it also shortens
	// the delay of bytes that are already buffered. The proxy buffers at most 64 reads of 32 KiB,
	// so a high latency limits the throughput. Default 0.
	Latency time.Duration
	// Jitter is the largest random addition to Latency. Bytes stay in order.
	Jitter time.Duration
	// Slice is the largest number of bytes in one write. Default 0: no limit.
	Slice int
	// Rate limits the bandwidth of each connection, in bytes per second. Default 0: no limit.
	Rate int
	// Flip is the approximate number of bytes between two bits that the proxy flips. Default 0:
	// none.
	Flip int
	// Hold makes the proxy hold back all bytes until Hold is cleared, which simulates a partition
	// that the connection survives. When its buffer is full, the proxy stops reading from the
	// sender.
	Hold bool
	// Silent makes Hold also hold back the opening and closing of connections, so that the receiver
	// notices neither. Default false: both are forwarded at once.
	Silent bool
	// Drop discards bytes while the connection stays open, as a broken middlebox does.
	// The receiver sees a stream with a hole.
	Drop bool
}

// Faults are the current faults of a proxy. The zero value has none.
type Faults struct {
	// Out is the direction from the dialer to the target, Back the opposite one.
	Out, Back Direction
	// Refuse resets new connections at once.
	Refuse bool
}

// Both returns the same faults for both directions.
func Both(d Direction) Faults { return Faults{Out: d, Back: d} }

// Proxy forwards TCP connections to a target. It is safe for concurrent use.
type Proxy struct {
	l  net.Listener // the proxy's listener; nil if it was created by New
	wg sync.WaitGroup

	mu      sync.Mutex
	changed *sync.Cond // broadcast when the faults change or the proxy closes
	dial    func() (net.Conn, error)
	faults  Faults
	rng     *rand.Rand
	links   map[*link]struct{}
	closed  bool
}

// Start listens on an address ("127.0.0.1:0" picks a free port) and forwards connections to
// target, which [Proxy.SetTarget] can change. The seed of corruption and jitter is fixed;
// the timing of real sockets still varies.
func Start(listen, target string) (*Proxy, error) {
	l, err := net.Listen("tcp", listen)
	if err != nil {
		return nil, fmt.Errorf("fault proxy for %s: %w", target, err)
	}
	p := New(dialer(target))
	p.l = l
	p.wg.Go(p.accept)
	return p, nil
}

// New returns a proxy without a listener. Pass connections to [Proxy.Forward]; the proxy calls
// dial once for each. So one listener can choose among several proxies, each with its own faults.
func New(dial func() (net.Conn, error)) *Proxy {
	p := &Proxy{dial: dial, rng: rand.New(rand.NewPCG(1, 2)), links: map[*link]struct{}{}}
	p.changed = sync.NewCond(&p.mu)
	return p
}

func dialer(target string) func() (net.Conn, error) {
	return func() (net.Conn, error) { return net.DialTimeout("tcp", target, 5*time.Second) }
}

// Addr returns the address of the proxy, or "" if it has no listener.
func (p *Proxy) Addr() string {
	if p.l == nil {
		return ""
	}
	return p.l.Addr().String()
}

// SetTarget changes the target of new connections.
func (p *Proxy) SetTarget(addr string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dial = dialer(addr)
}

// Set replaces the faults of all connections, present and future.
func (p *Proxy) Set(f Faults) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.faults = f
	p.changed.Broadcast()
}

// Heal removes all faults.
func (p *Proxy) Heal() { p.Set(Faults{}) }

// Live returns the number of open connections.
func (p *Proxy) Live() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.links)
}

// Reset breaks all connections with a TCP reset to both ends.
func (p *Proxy) Reset() {
	for _, l := range p.all() {
		reset(l.dialer)
		reset(l.target)
	}
}

// HalfOpen resets all connections at the target only. The dialer doesn't notice: the proxy
// discards what it sends.
func (p *Proxy) HalfOpen() {
	for _, l := range p.all() {
		p.mu.Lock()
		l.half = true
		p.mu.Unlock()
		reset(l.target)
	}
}

// Close closes the proxy and its connections, and waits for its goroutines.
func (p *Proxy) Close() {
	p.mu.Lock()
	p.closed = true
	p.changed.Broadcast()
	p.mu.Unlock()
	if p.l != nil {
		_ = p.l.Close() // the only possible error: it is closed already
	}
	p.Reset()
	p.wg.Wait()
}

func (p *Proxy) all() (links []*link) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.links { //det:ok all of them are broken, in whatever order
		links = append(links, l)
	}
	return links
}

func (p *Proxy) accept() {
	for {
		c, err := p.l.Accept()
		if err != nil {
			return // closed; a test that runs out of descriptors fails elsewhere
		}
		p.Forward(c)
	}
}

// Forward connects an accepted connection to the target, and closes the connection when it
// ends. Forward doesn't block.
func (p *Proxy) Forward(c net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.faults.Refuse || p.closed {
		reset(c)
		return
	}
	p.wg.Go(func() { p.carry(c) })
}

func out(f *Faults) *Direction  { return &f.Out }
func back(f *Faults) *Direction { return &f.Back }

// awaitAudible blocks while both Hold and Silent are set for the direction that way selects. It is
// called before the opening or closing of a connection is forwarded.
func (p *Proxy) awaitAudible(way func(*Faults) *Direction) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for way(&p.faults).Hold && way(&p.faults).Silent && !p.closed {
		p.changed.Wait()
	}
}

func (p *Proxy) carry(c net.Conn) {
	p.awaitAudible(out)
	p.mu.Lock()
	dial, closed := p.dial, p.closed
	p.mu.Unlock()
	if closed {
		reset(c)
		return
	}
	t, err := dial()
	if err != nil {
		p.awaitAudible(back)
		reset(c)
		return
	}
	l := &link{p: p, dialer: c, target: t}
	p.mu.Lock()
	p.links[l] = struct{}{}
	closed = p.closed
	p.mu.Unlock()
	// Close may have run during the dial, and then it hasn't reset this link.
	if closed {
		reset(c)
		reset(t)
	}
	var both sync.WaitGroup
	both.Go(func() { l.pipe(c, t, out, back) })
	both.Go(func() { l.pipe(t, c, back, out) })
	both.Wait()
	_ = c.Close()
	_ = t.Close()
	p.mu.Lock()
	delete(p.links, l)
	p.mu.Unlock()
}

func reset(c net.Conn) {
	if t, ok := c.(*net.TCPConn); ok {
		_ = t.SetLinger(0) // without it the other end sees an orderly close
	}
	_ = c.Close()
}
