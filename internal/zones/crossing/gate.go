package crossing

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// maxReplyWait is how long a reply is awaited if the ask has no deadline.
const maxReplyWait = time.Minute

var errOvertaken = errors.New("the message has waited for a broken link between zones, and newer messages have taken another route")

// fence keeps the messages from one node of another zone to one local actor in order when their
// route changes. The sender numbers its routes in increasing order, and fence records the highest
// number over which a message was delivered. Messages from earlier routes are then dropped.
type fence struct {
	// mu is held during a delivery, so that a message that took a newer route from the other zone
	// can't overtake the one being delivered.
	mu sync.Mutex
	// epoch is the number of the newest route over which a message has been delivered. The sending
	// node gives each new route to this zone a higher number.
	epoch uint64
	// probed is the number of the newest route that the sender in the other zone has tested with a
	// probe. Unlike a delivered message, a probe doesn't cause messages from earlier routes to be
	// rejected.
	probed uint64
	used   atomic.Int64 // arrival time of the latest message, in Unix nanoseconds
	// via is the node from which the newest route's probes arrive: either the original sender or a
	// relay.
	via atomic.Pointer[membership.Node]
}

// replies passes the replies to asks back along the route of their requests.
type replies struct {
	sys     *actor.System
	pending atomic.Int64
	passed  atomic.Uint64 // number of messages received from other zones
}

// note counts a message that has arrived from another zone. It records the arrival time in f, the
// state for the message's sending node and target actor.
func (r *replies) note(f *fence) {
	f.used.Store(r.sys.Clock().Now().UnixNano())
	r.passed.Add(1)
}

// through returns a local stand-in for the asker from, which forwards the reply to from. The reply
// thus travels through this node. If from isn't an ask, through returns it unchanged.
func (r *replies) through(from actor.PID) actor.PID {
	if !ref.IsAsker(from) {
		return from
	}
	now := r.sys.Clock().Now()
	deadline, known := actor.AskDeadline(from)
	if !known {
		deadline = now.Add(maxReplyWait)
	}
	r.pending.Add(1)
	var cancelled atomic.Bool
	promise := r.sys.Promise(max(deadline.Sub(now), time.Millisecond), func(reply any, err error) {
		defer r.pending.Add(-1)
		if err != nil {
			if cancelled.Load() || !r.sys.Clock().Now().Before(deadline) {
				return // the ask has already been cancelled or has timed out
			}
			reply = actor.Failure{Err: err}
		}
		_ = from.TellFrom(reply, actor.PID{}) // a drop becomes a dead letter
	})
	ref.StandIn(r.sys, promise, from)
	access.System(r.sys).Asks.OnCancel(from, func() {
		cancelled.Store(true)
		promise.Fail(context.Canceled)
	})
	return promise.PID()
}

// gate is the ref on an entrance that receives messages from a node of another zone, and forwards
// them to the target actor. The sending node numbers its successive routes to the entrance, and
// each gate serves one of those routes.
type gate struct {
	*replies
	gateName
	fence *fence
	to    actor.PID
}

func (*gate) Traits() ref.Traits { return ref.Traits{Isolated: true} }

func (g *gate) Explain(any) ref.Explanation { return ref.Explained(g.to, nil) }

// Send forwards a message from another zone to the target actor. To preserve the order, it refuses
// the message if the same node has already delivered one over a newer route. It answers probes,
// which only test the route, itself.
func (g *gate) Send(e ref.Envelope) (*actor.Latch, error) {
	msg, from := e.Plain(), e.From
	g.note(g.fence)
	g.fence.mu.Lock()
	defer g.fence.mu.Unlock()
	if _, isProbe := msg.(probe); isProbe {
		via := nodeOf(from)
		if g.epoch >= g.fence.probed {
			g.fence.probed = g.epoch
			g.fence.via.Store(&via)
		}
		return nil, from.TellFrom(true, actor.PID{})
	}
	if g.epoch < g.fence.epoch {
		ref.Refuse(g.sys, g.to, msg, from, actor.DropUnreachable, &actor.DeadLetterError{Reason: actor.DropUnreachable, Cause: errOvertaken})
		return nil, errOvertaken
	}
	g.fence.epoch = g.epoch
	if g.retrace {
		from = g.through(from)
	}
	retry, err := access.Direct.TellOrRetry(g.to, e.Msg, from, true)
	if retry != nil { // the connection's goroutine can't wait
		g.sys.Drop(g.to, msg, from, actor.DropBackpressure)
	}
	return nil, err
}
