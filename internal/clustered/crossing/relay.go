package crossing

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// relay passes messages on to a gate of another node in this zone.
type relay struct {
	*replies
	backlog *backlog
	fence   *fence // only records that the origin uses this node
	to      actor.PID
}

func (*relay) Traits() ref.Traits { return ref.Traits{Isolated: true} }

func (r *relay) Explain(any) ref.Explanation { return ref.Explained(r.to, nil) }

// Send doesn't wait: the origin's window is the back-pressure.
func (r *relay) Send(e ref.Envelope) (*actor.Latch, error) {
	r.note(r.fence)
	if p, isProbe := e.Plain().(probe); isProbe && p.Type != "" {
		if _, err := r.sys.Registry().Named(p.Type); err != nil {
			return nil, e.From.TellFrom(actor.Failure{Err: err}, actor.PID{})
		}
	}
	return r.backlog.queue.Pass(relayed{ref.Envelope{Msg: e.Msg, From: r.through(e.From), MayBlock: true}, r.to}, false)
}

// backlog has the relayed messages that wait for room on the connection to one entrance. The window of each origin
// keeps the backlog short.
type backlog struct {
	*origin
	queue  *forward.Queue[relayed]
	ending ending
}

type relayed struct {
	ref.Envelope
	to actor.PID
}

func newBacklog(o *origin) *backlog {
	queue := forward.New(forward.Config[relayed]{
		System: o.System, Max: queueMax, Admitted: true, Gauges: &o.Gauges,
		Drop: func(m relayed, reason actor.DropReason) error { return o.drop(m.to, m.Envelope, reason) },
	})
	queue.Open(func(m relayed, _ bool) (*actor.Latch, error) { return ref.Pass(m.to, m.Envelope) })
	return &backlog{origin: o, queue: queue}
}
