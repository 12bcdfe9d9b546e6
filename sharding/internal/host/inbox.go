package host

import (
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// inbox receives messages from other nodes, on the connection's goroutine.
type inbox struct{ t *Table }

// Deliver takes an envelope from another node.
func (i inbox) Deliver(msg any, from actor.PID) error { return i.DeliverTraced(msg, from, "") }

// DeliverTraced takes an envelope whose message has a trace.
func (i inbox) DeliverTraced(msg any, from actor.PID, trace actor.Trace) error {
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
