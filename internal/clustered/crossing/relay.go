package crossing

import (
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/overload"
)

// relay passes messages on to a gate of another node in this zone.
type relay struct {
	*replies
	backlog *backlog
	fence   *fence // only records that the origin uses this node
	to      actor.PID
}

func (r *relay) Deliver(msg any, from actor.PID) error { return r.DeliverTraced(msg, from, "") }

func (r *relay) DeliverTraced(msg any, from actor.PID, t actor.Trace) error {
	r.note(r.fence)
	if p, isProbe := msg.(probe); isProbe && p.Type != "" {
		if _, err := r.sys.Registry().Named(p.Type); err != nil {
			return from.TellFrom(actor.Failure{Err: err}, actor.PID{})
		}
	}
	return r.backlog.send(relayed{to: r.to, msg: actor.WithTrace(msg, t), from: r.through(from)})
}

// backlog has the relayed messages that wait for room on the connection to one entrance. The window of each origin
// keeps the backlog short.
type backlog struct {
	*origin
	mu    sync.Mutex
	queue []relayed // flush runs or is scheduled while there is a message

	ending ending
}

type relayed struct {
	to, from actor.PID
	msg      any
	charge   *overload.Charge
}

// send sends a message after those that wait. It doesn't block.
func (b *backlog) send(m relayed) error {
	m.charge, _ = b.account.Charge(nil, m.msg, true)
	b.mu.Lock()
	ahead := len(b.queue)
	if ahead < queueMax {
		b.queue = append(b.queue, m)
		b.queued.Add(1)
	}
	b.mu.Unlock()
	switch ahead {
	case 0:
		b.flush()
	case queueMax:
		m.charge.Release()
		b.System.Drop(m.to, m.msg, m.from, actor.DropBufferFull)
		return &actor.DeadLetterError{Reason: actor.DropBufferFull}
	}
	return nil
}

// flush sends the messages as fast as the connection takes them.
func (b *backlog) flush() {
	for more := true; more; {
		b.mu.Lock()
		m := b.queue[0]
		b.mu.Unlock()
		if retry, _ := actor.TellOrRetry(m.to, m.msg, m.from, true); retry != nil { // a drop is counted
			retry.Notify(func() { b.System.Clock().AfterFunc(0, b.flush) })
			return
		}
		m.charge.Release()
		b.queued.Add(-1)
		b.moves.Add(1)
		b.mu.Lock()
		b.queue[0], b.queue = relayed{}, b.queue[1:]
		more = len(b.queue) > 0
		b.mu.Unlock()
	}
}
