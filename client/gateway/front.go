package gateway

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/backpressure"
)

// tellWaitMax is how long Tell waits for the mailbox of a tunnel to get shorter. The limit keeps a very slow client, or senders
// that refill the mailbox, from blocking an actor. A client that doesn't read at all is disconnected earlier.
const tellWaitMax = time.Minute

// front is the handler behind this node's refs to an actor of a client. It passes all messages to the tunnel, and makes
// Tell wait before the tunnel's mailbox would drop them. It is safe for concurrent use.
type front struct {
	session *session
	tunnel  actor.PID // set before the ref is used

	mu       sync.Mutex
	senders  backpressure.Waiters
	shortest int       // the least length of the mailbox that waiting senders have seen
	since    time.Time // when they first saw that length; zero: a sender has found room since
}

// Actor makes watches, and other nodes, use the tunnel.
func (f *front) Actor() actor.PID { return f.tunnel }

// StandsIn makes a ref to the tunnel that comes back from another node equal to the ref of the front.
func (*front) StandsIn() {}

func (f *front) Deliver(msg any, from actor.PID) error { return f.tunnel.TellFrom(msg, from) }

func (f *front) DeliverTraced(msg any, from actor.PID, t actor.Trace) error {
	return f.Deliver(actor.WithTrace(msg, t), from)
}

// DeliverAtOnce is DeliverTraced, which never waits.
func (f *front) DeliverAtOnce(msg any, from actor.PID, t actor.Trace) error {
	return f.DeliverTraced(msg, from, t)
}

// DeliverOrRetry is DeliverTraced for a sender that waits while the client is behind.
func (f *front) DeliverOrRetry(msg any, from actor.PID, t actor.Trace, _ bool) (*actor.Latch, error) {
	account := f.session.gateway.account
	size := account.SizeOf(msg)
	f.mu.Lock()
	queued, _, _ := f.tunnel.Pending()
	// The mailbox is taken to hold messages of this size. Half of its bound stays free for senders that can't wait.
	if queued == 0 || queued < tunnelMailboxMax/2 && int64(queued+1)*size <= account.Allowance(&overload.Queue{}) {
		f.since = time.Time{}
		f.mu.Unlock()
		return nil, f.tunnel.Offer(overload.Admitted{Msg: actor.WithTrace(msg, t)}, from)
	}
	clock := f.session.gateway.sys.Clock()
	if now := clock.Now(); queued < f.shortest || now.Sub(f.since) >= 2*tellWaitMax { // senders that gave up wait again later
		f.shortest, f.since = queued, now
	}
	retry := f.senders.Wait(&f.mu, backpressure.Idle(clock, tellWaitMax-clock.Now().Sub(f.since), nil))
	if f.mu.Unlock(); retry != nil {
		return retry, actor.ErrBackpressure
	}
	return nil, f.DeliverTraced(msg, from, t)
}

// release lets the waiting senders try again, because a message has left the tunnel's mailbox.
func (f *front) release() {
	f.mu.Lock()
	waiting := f.senders.Release()
	f.mu.Unlock()
	backpressure.Open(waiting)
}
