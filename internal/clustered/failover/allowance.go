package failover

import (
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/s2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote"
)

const (
	// minFrame is a lower bound on the size of a message's network frame, in bytes.
	minFrame = 8
	// maxCompression is the highest compression ratio that is assumed when a held-back message is
	// measured. It is capped because the message is uncompressed in memory.
	maxCompression = 16
	// messageOverhead estimates the bytes of memory that a held-back message uses in addition to
	// its content.
	messageOverhead = 200
)

// Allowance limits the messages that are held back for one suspected peer. Those messages would
// otherwise wait in the connection's buffers, so the allowance uses the connection's limits and
// measures messages as the connection does. Held-back messages thus don't use up the capacity for
// messages to healthy hosts. An Allowance is safe for concurrent use.
type Allowance struct {
	sys        *actor.System
	connection *remote.Config

	// ordinary, asks and large are the bytes in use from three budgets: one for normal messages, a
	// reserve for asks that don't fit into the first, and one for messages larger than a frame.
	ordinary, asks, large atomic.Int64
	memory                atomic.Int64 // estimated heap bytes of all held-back messages

	mu      sync.Mutex
	senders forward.Waiters
}

// Timeout returns a function that starts the timer which limits a blocked sender's wait to
// connection.BackpressureTimeout. It returns nil if senders must not wait at all.
func Timeout(sys *actor.System, connection *remote.Config) forward.StallTimer {
	if connection.BackpressureTimeout <= 0 {
		return nil
	}
	return func(f func()) actor.Timer { return sys.Clock().AfterFunc(connection.BackpressureTimeout, f) }
}

// Wait returns a latch on which a sender that may block can wait when its message doesn't fit. As
// with a full connection, once a wait has timed out, Wait returns nil until capacity is freed.
func (a *Allowance) Wait() *actor.Latch {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.senders.Wait(&a.mu, Timeout(a.sys, a.connection))
}

// wake releases the waiting senders after capacity was freed. It does so asynchronously, because
// the caller may hold locks that the senders need.
func (a *Allowance) wake() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if waiting := a.senders.Release(); waiting != nil {
		a.sys.Clock().AfterFunc(0, func() { waiting.Open() })
	}
}

// Reservation is the capacity that one message has reserved in an [Allowance]. The zero value reserves
// nothing.
type Reservation struct {
	owner *Allowance
	of    *atomic.Int64
	size
}

// size is the size of a held-back message in bytes, on the network and in memory.
type size struct {
	frame  int64 // lower bound on the message's size on the network
	memory int64
}

// Release returns the reserved capacity to its [Allowance]. Further calls do nothing.
func (p *Reservation) Release() {
	if p.of != nil {
		p.of.Add(-p.frame)
		p.owner.memory.Add(-p.memory)
		p.of = nil
		p.owner.wake()
	}
}

// Take reserves capacity for holding back msg while its host is suspected, and reports whether msg
// fits. address is the length in bytes of the receiver's address, which counts towards the
// message's size.
func (a *Allowance) Take(msg any, from actor.PID, address int) (_ Reservation, fits bool) {
	c := a.connection
	buffered := 2 * int64(c.BufferMax) // a connection can fill one buffer while it writes another
	if a.memory.Load() > buffered && access.System(a.sys).Account.IsExhausted() {
		return Reservation{}, false
	}
	s, known := a.sizeOf(msg, address)
	if !known {
		return Reservation{}, false
	}
	if s.frame > int64(c.FrameMax) {
		return a.take(&a.large, s, int64(c.LargeBufferMax))
	}
	p, fits := a.take(&a.ordinary, s, buffered)
	if _, isAsk := actor.AskDeadline(from); !fits && isAsk {
		return a.take(&a.asks, s, buffered/4)
	}
	return p, fits
}

func (a *Allowance) take(used *atomic.Int64, s size, most int64) (_ Reservation, fits bool) {
	if used.Add(s.frame) > most {
		used.Add(-s.frame)
		return Reservation{}, false
	}
	a.memory.Add(s.memory)
	return Reservation{a, used, s}, true
}

// sizeOf measures msg by encoding it. known is false if msg can't be encoded.
func (a *Allowance) sizeOf(msg any, address int) (_ size, known bool) {
	plain, _ := wire.Split(msg)
	body, err := a.sys.Registry().Append(a.sys.Scope(), nil, plain)
	if err != nil {
		return size{}, false
	}
	sent := len(body)
	if from := a.connection.CompressFrom; from > 0 && sent >= from {
		//lint:ignore SA1019 the size must be that of the wire format
		sent = max(min(sent, len(s2.Encode(nil, body))), sent/maxCompression)
	}
	return size{frame: int64(minFrame + address + sent), memory: int64(messageOverhead + address + len(body))}, true
}
