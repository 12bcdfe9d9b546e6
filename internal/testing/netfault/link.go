package netfault

import (
	"errors"
	"io"
	"net"
	"time"
)

// maxQueuedPieces is the number of chunks that the proxy buffers for one direction before it stops
// reading from the sender.
const maxQueuedPieces = 64

// link is one proxied connection.
type link struct {
	p              *Proxy
	dialer, target net.Conn
	half           bool // half-open: the target was reset, unknown to the dialer
}

// piece holds the bytes of one read, and the time for which the proxy delays them. An empty piece
// marks the end of the stream.
type piece struct {
	b     []byte
	read  time.Time
	delay time.Duration
}

// pipe copies one direction of a connection until the stream ends. way selects the faults of this
// direction, and opposite those of the reverse direction.
func (l *link) pipe(from, to net.Conn, way, opposite func(*Faults) *Direction) {
	pieces := make(chan piece, maxQueuedPieces)
	done := make(chan struct{})
	go func() {
		defer close(done)
		l.write(from, to, pieces, way, opposite)
	}()
	l.read(from, pieces, way)
	close(pieces)
	<-done
}

// read reads from a connection until it ends, and sends each chunk that isn't dropped to pieces,
// together with its delay.
func (l *link) read(from net.Conn, pieces chan<- piece, way func(*Faults) *Direction) {
	b := make([]byte, 32<<10)
	for {
		n, err := from.Read(b)
		if n > 0 {
			if wait, kept := l.applyFaults(b[:n], way); kept {
				pieces <- piece{append([]byte(nil), b[:n]...), time.Now(), wait}
			}
		}
		if errors.Is(err, io.EOF) {
			wait, _ := l.applyFaults(nil, way)
			pieces <- piece{nil, time.Now(), wait}
		}
		if err != nil {
			return
		}
	}
}

// applyFaults flips bits of b in place, if the faults selected by way require it. It returns the
// delay for b; kept is false if b must be dropped.
func (l *link) applyFaults(b []byte, way func(*Faults) *Direction) (wait time.Duration, kept bool) {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	d := way(&l.p.faults)
	wait = d.Latency
	if d.Jitter > 0 {
		wait += time.Duration(l.p.rng.Int64N(int64(d.Jitter)))
	}
	if d.Flip > 0 {
		for at := l.p.rng.IntN(2 * d.Flip); at < len(b); at += 1 + l.p.rng.IntN(2*d.Flip) {
			b[at] ^= 1 << l.p.rng.IntN(8)
		}
	}
	return wait, !d.Drop && !l.half
}

// write forwards each piece when its delay has passed. After an error it keeps draining the
// channel, so that the reading goroutine doesn't block forever.
func (l *link) write(from, to net.Conn, pieces <-chan piece, way, opposite func(*Faults) *Direction) {
	over := false
	for p := range pieces {
		if over {
			continue
		}
		l.awaitDue(p, way)
		if p.b == nil {
			over = true
			l.p.awaitAudible(way)
			finish(to)
			continue
		}
		if !l.pass(to, p.b, way) {
			over = true
			if !l.isHalf() {
				l.p.awaitAudible(opposite)
				reset(from)
			}
		}
	}
	if !over && !l.isHalf() {
		l.p.awaitAudible(way)
		reset(to) // the sender's connection broke without an orderly close
	}
}

// awaitDue waits until the simulated network delay of the data in p has passed. Lowering the
// configured latency meanwhile shortens the wait, and closing the proxy ends it.
func (l *link) awaitDue(p piece, way func(*Faults) *Direction) {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	for !l.p.closed {
		d := way(&l.p.faults)
		left := min(p.delay, d.Latency+d.Jitter) - time.Since(p.read)
		if left <= 0 {
			return
		}
		timer := time.AfterFunc(left, func() {
			l.p.mu.Lock()
			defer l.p.mu.Unlock()
			l.p.changed.Broadcast()
		})
		l.p.changed.Wait()
		timer.Stop()
	}
}

// finish closes the writing side of a connection.
func finish(to net.Conn) {
	if t, ok := to.(*net.TCPConn); ok {
		_ = t.CloseWrite() // an error means that the connection is already closed
	}
}

func (l *link) isHalf() bool {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	return l.half
}

// pass writes b to a connection, and splits, holds or throttles the data according to the current
// faults. It returns false if a write fails.
func (l *link) pass(to net.Conn, b []byte, way func(*Faults) *Direction) bool {
	for len(b) > 0 {
		d := l.open(way)
		n := len(b)
		if d.Slice > 0 {
			n = min(n, d.Slice)
		}
		if d.Rate > 0 {
			n = min(n, max(1, d.Rate/100))
			time.Sleep(time.Duration(n) * time.Second / time.Duration(d.Rate))
		}
		if _, err := to.Write(b[:n]); err != nil {
			return false
		}
		b = b[n:]
	}
	return true
}

// open blocks while [Direction.Hold] is set for the direction that way selects, and then returns
// that direction's faults.
func (l *link) open(way func(*Faults) *Direction) Direction {
	l.p.mu.Lock()
	defer l.p.mu.Unlock()
	for way(&l.p.faults).Hold && !l.p.closed {
		l.p.changed.Wait()
	}
	return *way(&l.p.faults)
}
