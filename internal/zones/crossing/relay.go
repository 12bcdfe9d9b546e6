package crossing

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// relay is the ref that forwards messages from another zone to an entrance in this zone, when the
// sender's direct link to the entrance is broken.
type relay struct {
	*replies
	backlog *backlog
	// fence is this node's record of the sender in the other zone. A relay uses it only to note
	// when that sender last sent a message through the relay.
	fence *fence
	to    actor.PID
}

func (*relay) Traits() ref.Traits { return ref.Traits{Isolated: true} }

func (r *relay) Explain(any) ref.Explanation { return ref.Explained(r.to, nil) }

// Send forwards a message to the entrance. It never makes the caller wait, because the sending
// node's flow-control window already provides backpressure.
func (r *relay) Send(e ref.Envelope) (*actor.Latch, error) {
	r.note(r.fence)
	if p, isProbe := e.Plain().(probe); isProbe && p.Type != "" {
		if _, err := r.sys.Registry().Named(p.Type); err != nil {
			return nil, e.From.TellFrom(actor.Failure{Err: err}, actor.PID{})
		}
	}
	return r.backlog.queue.Pass(relayed{ref.Envelope{Msg: e.Msg, From: r.through(e.From), MayBlock: true}, r.to}, false)
}

// backlog holds the relayed messages that wait for capacity on the connection to one entrance. It
// stays short, because each sending node limits its unconfirmed bytes.
type backlog struct {
	*origin
	queue      *forward.Queue[relayed]
	relayDrain relayDrain
}

type relayed struct {
	ref.Envelope
	to actor.PID
}

func newBacklog(o *origin) *backlog {
	queue := forward.New(forward.Config[relayed]{
		System: o.System, Max: queueMax, Accepted: true, Gauges: &o.Gauges,
		Drop: func(m relayed, reason actor.DropReason) error { return o.drop(m.to, m.Envelope, reason) },
	})
	queue.Open(func(m relayed, _ bool) (*actor.Latch, error) { return ref.Pass(m.to, m.Envelope) })
	return &backlog{origin: o, queue: queue}
}
