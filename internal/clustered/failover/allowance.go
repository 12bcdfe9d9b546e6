package failover

import (
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/s2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote"
)

const (
	// frameMin is less than the shortest frame of any message.
	frameMin = 8
	// compressionMax limits the credit for compression, because a held message takes its full size in memory.
	compressionMax = 16
)

// Allowance is the room for the held messages of one peer. Without holding, those messages would wait in the connection, so
// the allowance has the connection's bounds and measures a message as the connection does. Held messages then take no room
// from the messages for healthy hosts. An allowance is safe for concurrent use.
type Allowance struct {
	sys        *actor.System
	connection *remote.Config

	ordinary, asks, large atomic.Int64 // bytes; asks are those beyond the bound of ordinary

	mu      sync.Mutex
	senders backpressure.Waiters
}

// Timeout returns how long a sender waits for a peer that takes no messages; nil: not at all.
func Timeout(sys *actor.System, connection *remote.Config) backpressure.After {
	if connection.BackpressureTimeout <= 0 {
		return nil
	}
	return func(f func()) actor.Timer { return sys.Clock().AfterFunc(connection.BackpressureTimeout, f) }
}

// Wait returns the latch for a patient sender whose message doesn't fit. Like a full connection, the allowance makes senders
// wait only once until there is room again; it returns nil afterwards.
func (a *Allowance) Wait() *actor.Latch {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.senders.Wait(&a.mu, Timeout(a.sys, a.connection))
}

// wake ends the waits, because there is room. The caller may hold the locks that the senders need.
func (a *Allowance) wake() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if waiting := a.senders.Release(); waiting != nil {
		a.sys.Clock().AfterFunc(0, func() { waiting.Open() })
	}
}

// Portion is the room of one message. The zero value has none.
type Portion struct {
	owner *Allowance
	of    *atomic.Int64
	bytes int64
}

// Release frees the room. Further calls do nothing.
func (p *Portion) Release() {
	if p.of != nil {
		p.of.Add(-p.bytes)
		p.of = nil
		p.owner.wake()
	}
}

// Take makes room for a message, and reports whether the message fits. address is the size of what names the receiver.
func (a *Allowance) Take(msg any, from actor.PID, address int) (_ Portion, fits bool) {
	c := a.connection
	size := a.sizeOf(msg) + int64(address)
	buffered := 2 * int64(c.BufferMax) // a connection has a full buffer, and writes the previous one
	if size > int64(c.FrameMax) {
		return a.take(&a.large, size, int64(c.LargeBufferMax))
	}
	p, fits := a.take(&a.ordinary, size, buffered)
	if _, isAsk := actor.AskDeadline(from); !fits && isAsk {
		return a.take(&a.asks, size, buffered/4)
	}
	return p, fits
}

func (a *Allowance) take(used *atomic.Int64, size, most int64) (_ Portion, fits bool) {
	if used.Add(size) > most {
		used.Add(-size)
		return Portion{}, false
	}
	return Portion{a, used, size}, true
}

// sizeOf returns at most the size of a message's frame. A message that can't be encoded is dropped when it is sent.
func (a *Allowance) sizeOf(msg any) (size int64) {
	size = frameMin
	defer contain.Panic(func(*actor.PanicError) {})
	plain, _ := wire.Split(msg)
	body, _ := a.sys.Registry().Append(a.sys.Scope(), nil, plain)
	n := len(body)
	if from := a.connection.CompressFrom; from > 0 && n >= from {
		n = max(min(n, len(s2.Encode(nil, body))), n/compressionMax)
	}
	return size + int64(n)
}
