package failover

import (
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/s2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote"
)

const (
	// minFrame is less than the shortest frame of any message.
	minFrame = 8
	// maxCompression limits the credit for compression, because a held message takes its full size in memory.
	maxCompression = 16
	// messageOverhead is about the memory that a held message takes besides its contents, in bytes.
	messageOverhead = 200
)

// Allowance is the room for the held messages of one peer. Without holding, those messages would wait in the connection, so
// the allowance has the connection's bounds and measures a message as the connection does. Held messages then take no room
// from the messages for healthy hosts. An allowance is safe for concurrent use.
type Allowance struct {
	sys        *actor.System
	connection *remote.Config

	ordinary, asks, large atomic.Int64 // bytes; asks are those beyond the bound of ordinary
	memory                atomic.Int64 // bytes that all those messages take on the heap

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
	size
}

// size is what a held message takes, in bytes.
type size struct {
	frame  int64 // at most the size of the message's frame
	memory int64
}

// Release frees the room. Further calls do nothing.
func (p *Portion) Release() {
	if p.of != nil {
		p.of.Add(-p.frame)
		p.owner.memory.Add(-p.memory)
		p.of = nil
		p.owner.wake()
	}
}

// Take makes room for a message, and reports whether the message fits. address is the size of what names the receiver.
func (a *Allowance) Take(msg any, from actor.PID, address int) (_ Portion, fits bool) {
	c := a.connection
	buffered := 2 * int64(c.BufferMax) // a connection has a full buffer, and writes the previous one
	if a.memory.Load() > buffered && access.System(a.sys).Account.IsExhausted() {
		return Portion{}, false
	}
	s, known := a.sizeOf(msg, address)
	if !known {
		return Portion{}, false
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

func (a *Allowance) take(used *atomic.Int64, s size, most int64) (_ Portion, fits bool) {
	if used.Add(s.frame) > most {
		used.Add(-s.frame)
		return Portion{}, false
	}
	a.memory.Add(s.memory)
	return Portion{a, used, s}, true
}

// sizeOf measures a message by encoding the message.
func (a *Allowance) sizeOf(msg any, address int) (_ size, known bool) {
	plain, _ := wire.Split(msg)
	body, err := a.sys.Registry().Append(a.sys.Scope(), nil, plain)
	if err != nil {
		return size{}, false
	}
	sent := len(body)
	if from := a.connection.CompressFrom; from > 0 && sent >= from {
		sent = max(min(sent, len(s2.Encode(nil, body))), sent/maxCompression)
	}
	return size{frame: int64(minFrame + address + sent), memory: int64(messageOverhead + address + len(body))}, true
}
