package host

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// inbox receives messages from other nodes, on the connection's goroutine.
type inbox struct{ t *Table }

// Deliver takes an envelope from another node.
func (i inbox) Deliver(msg any, from actor.PID) error { return i.DeliverTraced(msg, from, "") }

func (i inbox) DeliverTraced(msg any, from actor.PID, trace actor.Trace) error {
	if _, ok := msg.(Flush); ok {
		i.t.flush(0, i.t.sys.Clock().Now().Add(FullWaitMax), from)
		return nil
	}
	e, ok := msg.(Envelope)
	if !ok {
		i.t.sys.Drop(i.t.region.Ref(), msg, from, actor.DropRefused)
		return fmt.Errorf("region %s: %T is no message of a region", i.t.name, msg)
	}
	m := Message{ID: e.ID, Msg: actor.WithTrace(e.Msg, trace), From: from, AtOnce: true, hops: e.Hops}
	if e.Hops == hopsBacklog {
		m.hops = 1
		return i.t.inherit(m)
	}
	return i.t.Send(m)
}

// DeliverAtOnce is DeliverTraced, which never waits.
func (i inbox) DeliverAtOnce(msg any, from actor.PID, trace actor.Trace) error {
	return i.DeliverTraced(msg, from, trace)
}

// flushEvery is how often a Flush checks a route whose messages wait.
const flushEvery = 50 * time.Millisecond

// flush answers a Flush when the routes from a shard on have sent their buffered messages, and those have arrived.
// Other senders may keep a buffer filled, so flush waits for buffers only until end.
func (t *Table) flush(shard int, end time.Time, asker actor.PID) {
	var targets []actor.PID
	for i := range t.routes {
		r := &t.routes[i]
		r.mu.Lock()
		waits, target := len(r.buffered) > 0, r.target
		r.mu.Unlock()
		if waits && i >= shard && t.sys.Clock().Now().Before(end) {
			t.sys.Clock().AfterFunc(flushEvery, func() { t.flush(i, end, asker) })
			return
		}
		if !slices.Contains(targets, target) {
			targets = append(targets, target)
		}
	}
	t.sys.Executor().Go(func() {
		for _, target := range targets {
			t.sys.Executor().Wait(actor.Receipt(target))
		}
		_ = asker.TellFrom(true, actor.PID{}) // a drop is counted
	})
}

// InboxAt returns the inbox of another node.
func (t *Table) InboxAt(n membership.Node) actor.PID {
	return t.sys.RefOf(actor.Location{System: t.sys.Name(), Addr: n.Addr, UID: n.UID, Path: InboxRoot + t.name})
}

// inherit takes a message of the former host's backlog. Once entities run, that message would come out of order.
func (t *Table) inherit(m Message) error {
	reason, fits := actor.DropStopped, false
	if shard, err := t.ShardOf(m.ID); err == nil {
		t.withHosted(shard, func(s *entitySet) {
			if !s.inheriting {
				return
			}
			m.overdue = true // in case the shard moves on before the entity starts
			m.exempt = true  // the former host has accepted the message, so no limit refuses it
			t.NoteProgress()
			if reason, fits = t.reserve(&m, s.inherited, true); fits {
				s.inherited = append(s.inherited, m)
			}
		})
	}
	if !fits {
		return t.drop(m, reason)
	}
	return nil
}
