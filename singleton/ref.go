package singleton

import (
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// front is the ref to a singleton. It passes all messages to the manager, and makes Tell wait while
// the proxy's buffer is full. It is safe for concurrent use.
type front struct {
	*diagnosis
	manager actor.PID // set before the ref is used
	limit   int       // of admitted and buffered together; 0: nobody waits
	timeout backpressure.After
	// overflowTimeout replaces timeout while more is held for a suspected host than its connection would take.
	overflowTimeout backpressure.After
	moved           atomic.Uint64 // changes while the buffer moves, or waits for a connection, which has a timeout of its own

	mu        sync.Mutex
	admitted  int       // messages of patient senders in the manager's mailbox
	buffered  int       // in the proxy
	paced     bool      // the buffered messages wait for the connection
	overflows bool      // see overflowTimeout
	instance  actor.PID // zero unless it runs on this node
	senders   backpressure.Waiters
}

// Actor makes watches, and other nodes, use the manager.
func (f *front) Actor() actor.PID { return f.manager }

// Traits makes actor.System.Info and Pending describe the manager.
func (f *front) Traits() ref.Traits { return ref.Traits{Front: f, StandsIn: true, Locator: f} }

// Send passes a message to the manager. A patient sender waits while the buffer is full.
func (f *front) Send(e ref.Envelope) (retry *actor.Latch, err error) {
	if e.MayBlock {
		retry = f.admit()
	}
	if retry != nil {
		return retry, actor.ErrBackpressure
	}
	return nil, f.manager.TellFrom(e.Msg, e.From)
}

// admit counts the message of a patient sender, or returns the latch for which the sender waits. The manager's mailbox
// lies between the senders and the buffer, so the buffer can't make senders wait itself.
func (f *front) admit() *actor.Latch {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case f.admitted+f.buffered < f.limit && !f.paced:
		f.admitted++
	case f.limit > 0 && f.overflows:
		return f.senders.Wait(&f.mu, f.overflowTimeout)
	case f.limit > 0:
		return f.senders.Wait(&f.mu, f.timeout)
	}
	return nil
}

// LocalActor lets package actor find cycles of asks.
func (f *front) LocalActor(any) actor.PID {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.instance
}

// update takes the state of the proxy after a turn of the manager. handled is how many admitted messages have left
// the mailbox at most.
func (f *front) update(p *proxy, handled int) {
	var waiting *actor.Latch
	buffered, paced := 0, false
	if p.buffer.Len() > 0 {
		buffered, paced = p.buffer.OwnLen(), p.buffer.IsPaced()
	}
	overflows := p.bridge.full && p.peer().IsHeld()
	f.mu.Lock()
	timeoutChanges := overflows != f.overflows
	f.paced, f.overflows = paced, overflows
	if paced || buffered < f.buffered {
		f.moved.Add(1)
	}
	f.admitted, f.buffered, f.instance = max(0, f.admitted-handled), buffered, actor.PID{}
	if p.life != nil {
		f.instance = p.life.pid
	}
	if timeoutChanges || f.admitted+f.buffered <= f.limit/2 && !f.paced { // so that senders wake for many messages
		waiting = f.senders.Release()
	}
	f.mu.Unlock()
	backpressure.Open(waiting)
}

// close ends all waits, because the manager has stopped.
func (f *front) close() {
	f.mu.Lock()
	f.limit = 0
	waiting := f.senders.Release()
	f.mu.Unlock()
	backpressure.Open(waiting)
}
