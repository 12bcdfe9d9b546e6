package gateway

import (
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// maxTellWait is how long a Tell to a client's actor blocks while the queue for that actor doesn't
// shrink. Without this limit, a very slow client, or other senders that keep refilling the queue,
// could block an actor indefinitely. A client that doesn't read at all is disconnected sooner.
const maxTellWait = time.Minute

// front implements the ref that senders on the gateway's node use for an actor of a client. It
// forwards all messages to that actor's proxy, the [tunnel], and blocks Tell before the tunnel's
// mailbox overflows. It is safe for concurrent use.
type front struct {
	session *session
	tunnel  actor.PID // proxy for the client's actor; set before the ref is used

	mu       sync.Mutex
	senders  forward.Waiters
	shortest int // shortest mailbox length seen since senders began to block
	// since is when blocked senders last saw the mailbox shrink to a new minimum; their timeout
	// runs from that time. It is reset to zero when a sender finds free capacity.
	since time.Time
	lag   lag
}

// Actor returns the tunnel actor behind this ref. Watches and messages from other nodes go directly
// to that actor.
func (f *front) Actor() actor.PID { return f.tunnel }

// Traits declares that this ref represents the tunnel actor, so that it still compares equal after
// being sent to another node and back.
func (f *front) Traits() ref.Traits { return ref.Traits{Front: f, StandsIn: true} }

func (f *front) Explain(any) ref.Explanation { return ref.Explained(f.tunnel, nil) }

// Send forwards a message to the tunnel, the proxy for the client's actor. If too many messages are
// queued and the sender may block, Send returns a latch to wait for before retrying, or drops the
// message if Config.DropWhenBehind is set.
func (f *front) Send(e ref.Envelope) (*actor.Latch, error) {
	if !e.MayBlock {
		return nil, f.tunnel.TellFrom(e.Msg, e.From)
	}
	g := f.session.gateway
	retry, hasCapacity := f.checkCapacity(g.account.SizeOf(e.Plain()), e.AtOnce)
	switch {
	case hasCapacity:
		return nil, f.tunnel.Offer(overload.Accepted{Msg: e.Msg}, e.From)
	case retry != nil:
		return retry, ref.ErrClientBehind
	case g.cfg.DropWhenBehind:
		g.sys.Drop(f.tunnel, e.Msg, e.From, actor.DropBackpressure)
		return nil, actor.ErrBackpressure
	}
	return nil, f.tunnel.TellFrom(e.Msg, e.From)
}

// checkCapacity reports whether the tunnel's mailbox can accept a message of size bytes from a
// sender that may block. If it can't, retry opens when the sender should try again. retry is nil if
// the sender must not wait, because the wait has timed out or Config.DropWhenBehind is set. atOnce
// indicates that the caller won't wait for retry.
func (f *front) checkCapacity(size int64, atOnce bool) (retry *actor.Latch, hasCapacity bool) {
	g := f.session.gateway
	f.mu.Lock()
	defer f.mu.Unlock()
	queued, _, _ := f.tunnel.Pending()
	if f.lag.waited > 0 && queued == 0 && f.session.conn.Waiting() == 0 {
		f.lag.waited = 0
	}
	// Estimate the mailbox's memory by assuming that all its messages have this size. Half of its
	// capacity is reserved for senders that can't block.
	if queued == 0 || queued < maxTunnelMailbox/2 && int64(queued+1)*size <= g.account.Allowance(&overload.Queue{}) {
		f.since = time.Time{}
		return nil, true
	}
	if g.cfg.DropWhenBehind {
		return nil, false
	}
	clock := g.sys.Clock()
	now := clock.Now()
	// After a timeout, senders start blocking again one maxTellWait later.
	if queued < f.shortest || now.Sub(f.since) >= 2*maxTellWait {
		f.shortest, f.since = queued, now
	}
	retry = f.senders.Wait(&f.mu, forward.AfterIdle(clock, maxTellWait-now.Sub(f.since), nil))
	if retry != nil && !atOnce { // a topic doesn't wait; it picks another subscriber of the group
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
	forward.OpenLatches(waiting)
}
