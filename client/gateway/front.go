package gateway

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// maxTellWait is how long Tell waits for the mailbox of a tunnel to get shorter. The limit keeps a very slow client, or senders
// that refill the mailbox, from blocking an actor. A client that doesn't read at all is disconnected earlier.
const maxTellWait = time.Minute

// front is this node's ref to an actor of a client. It passes all messages to the tunnel, and makes
// Tell wait before the tunnel's mailbox would drop them. It is safe for concurrent use.
type front struct {
	session *session
	tunnel  actor.PID // set before the ref is used

	mu       sync.Mutex
	senders  backpressure.Waiters
	shortest int       // the least length of the mailbox that waiting senders have seen
	since    time.Time // when they first saw that length; zero: a sender has found room since
	lag      lag
}

// Actor makes watches, and other nodes, use the tunnel.
func (f *front) Actor() actor.PID { return f.tunnel }

// Traits makes a ref to the tunnel that comes back from another node equal to the ref of the front.
func (f *front) Traits() ref.Traits { return ref.Traits{Front: f, StandsIn: true} }

func (f *front) Explain(any) ref.Explanation { return ref.Explained(f.tunnel, nil) }

// Send passes a message to the tunnel. A patient sender waits while the client is behind, unless the gateway drops.
func (f *front) Send(e ref.Envelope) (*actor.Latch, error) {
	if !e.MayBlock {
		return nil, f.tunnel.TellFrom(e.Msg, e.From)
	}
	g := f.session.gateway
	retry, hasRoom := f.room(g.account.SizeOf(e.Plain()), e.AtOnce)
	switch {
	case hasRoom:
		return nil, f.tunnel.Offer(overload.Admitted{Msg: e.Msg}, e.From)
	case retry != nil:
		return retry, ref.ErrClientBehind
	case g.cfg.DropWhenBehind:
		g.sys.Drop(f.tunnel, e.Msg, e.From, actor.DropBackpressure)
		return nil, actor.ErrBackpressure
	}
	return nil, f.tunnel.TellFrom(e.Msg, e.From)
}

// room reports whether the mailbox has room for a patient message. If not, the latch is nil if the sender must not wait.
func (f *front) room(size int64, atOnce bool) (retry *actor.Latch, hasRoom bool) {
	g := f.session.gateway
	f.mu.Lock()
	defer f.mu.Unlock()
	queued, _, _ := f.tunnel.Pending()
	if f.lag.waited > 0 && queued == 0 && f.session.conn.Waiting() == 0 {
		f.lag.waited = 0
	}
	// The mailbox is taken to hold messages of this size. Half of its bound stays free for senders that can't wait.
	if queued == 0 || queued < maxTunnelMailbox/2 && int64(queued+1)*size <= g.account.Allowance(&overload.Queue{}) {
		f.since = time.Time{}
		return nil, true
	}
	if g.cfg.DropWhenBehind {
		return nil, false
	}
	clock := g.sys.Clock()
	now := clock.Now()
	if queued < f.shortest || now.Sub(f.since) >= 2*maxTellWait { // senders that gave up wait again later
		f.shortest, f.since = queued, now
	}
	retry = f.senders.Wait(&f.mu, backpressure.Idle(clock, maxTellWait-now.Sub(f.since), nil))
	if retry != nil && !atOnce { // a topic gets a latch only to pick another member of a group
		f.lag.beginWait(f.session, now)
	}
	return retry, false
}

// release lets the waiting senders try again, because a message has left the tunnel's mailbox.
func (f *front) release() {
	f.mu.Lock()
	waiting := f.senders.Release()
	f.lag.endWait(f.session)
	f.mu.Unlock()
	backpressure.Open(waiting)
}
