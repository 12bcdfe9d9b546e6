package singleton

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/backpressure"
)

// fullWaitMax is how long Tell waits for a full buffer that doesn't move, as while no instance runs.
const fullWaitMax = 3 * time.Second

// front is the handler behind the ref to a singleton. It passes all messages to the manager, and makes Tell wait while
// the proxy's buffer is full. It is safe for concurrent use.
type front struct {
	*diagnosis
	manager actor.PID // set before the ref is used
	limit   int       // of admitted and buffered together; 0: nobody waits
	timeout backpressure.After
	moved   atomic.Uint64 // changes while the buffer moves, or waits for a connection, which has a timeout of its own

	mu       sync.Mutex
	admitted int       // messages of patient senders in the manager's mailbox
	buffered int       // in the proxy
	paced    bool      // the buffered messages wait for the connection
	instance actor.PID // zero unless it runs on this node
	senders  backpressure.Waiters
}

// Actor makes watches, and other nodes, use the manager.
func (f *front) Actor() actor.PID { return f.manager }

// StandsIn makes actor.System.Info and Pending describe the manager.
func (*front) StandsIn() {}

func (f *front) Deliver(msg any, from actor.PID) error { return f.manager.TellFrom(msg, from) }

func (f *front) DeliverTraced(msg any, from actor.PID, t actor.Trace) error {
	return f.Deliver(actor.WithTrace(msg, t), from)
}

// DeliverAtOnce is DeliverTraced, which never waits.
func (f *front) DeliverAtOnce(msg any, from actor.PID, t actor.Trace) error {
	return f.DeliverTraced(msg, from, t)
}

// DeliverOrRetry is DeliverTraced for a sender that waits while the buffer is full.
func (f *front) DeliverOrRetry(msg any, from actor.PID, t actor.Trace, _ bool) (retry *actor.Latch, err error) {
	f.mu.Lock()
	if f.admitted+f.buffered < f.limit && !f.paced {
		f.admitted++
	} else if f.limit > 0 {
		retry = f.senders.Wait(&f.mu, f.timeout)
	}
	if f.mu.Unlock(); retry != nil {
		return retry, actor.ErrBackpressure
	}
	return nil, f.DeliverTraced(msg, from, t)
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
	f.mu.Lock()
	if f.paced = p.paced != nil; f.paced || len(p.buffer)-p.inherited < f.buffered {
		f.moved.Add(1)
	}
	f.admitted, f.buffered, f.instance = max(0, f.admitted-handled), len(p.buffer)-p.inherited, actor.PID{}
	if p.life != nil {
		f.instance = p.life.pid
	}
	if f.admitted+f.buffered <= f.limit/2 && !f.paced { // so that senders wake for many messages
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
