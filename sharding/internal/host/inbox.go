package host

import (
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/ref"
	"github.com/troupe-go/troupe/internal/wire"
)

// inbox receives messages from other nodes, on the connection's goroutine.
type inbox struct{ t *Table }

func (inbox) Traits() ref.Traits { return ref.Traits{} }

func (inbox) Explain(any) ref.Explanation { return ref.Explanation{} }

// Send takes an envelope from another node. It never waits.
func (i inbox) Send(in ref.Envelope) (*actor.Latch, error) {
	msg, carried := wire.Split(in.Msg)
	if _, ok := msg.(Flush); ok {
		i.t.flush(in.From)
		return nil, nil
	}
	e, ok := msg.(Envelope)
	if !ok {
		i.t.sys.Drop(i.t.region.Ref(), msg, in.From, actor.DropRefused)
		return nil, fmt.Errorf("region %s: %T is no message of a region", i.t.name, msg)
	}
	m := Message{ID: e.ID, Msg: carried.On(e.Msg), From: in.From, AtOnce: true, hops: e.Hops, sender: e.Sender}
	switch e.Hops {
	case hopsBacklog:
		m.hops = 1
		return nil, i.t.inherit(m)
	case hopsLingering:
		m.hops = 1
		return nil, i.t.deliverToLingerGroup(m)
	}
	return nil, i.t.Send(m)
}

// flush answers a Flush when the routes have sent the messages that they buffer now, and those messages have arrived.
// A shard may stay without a home, so flush waits for the buffers only while messages move.
func (t *Table) flush(asker actor.PID) {
	barriers := make([]*actor.Latch, len(t.routes))
	for i := range t.routes {
		barriers[i] = t.routes[i].queue.Barrier()
	}
	t.sys.Executor().Go(func() {
		t.awaitBarriers(barriers)
		for _, target := range t.targets() {
			t.sys.Executor().Wait(actor.Receipt(target))
		}
		_ = asker.TellFrom(true, actor.PID{}) // a drop is counted
	})
}

// awaitBarriers waits until all barriers are open, or no message has moved for forward.StallAfter.
func (t *Table) awaitBarriers(barriers []*actor.Latch) {
	var stalled actor.Latch
	progress := func() uint64 { return t.moved.Load() + t.gauges.Moved.Load() }
	defer backpressure.Idle(t.sys.Clock(), forward.StallAfter, progress)(func() { stalled.Open() }).Stop()
	for _, barrier := range barriers {
		if barrier.IsOpen() {
			continue
		}
		var either actor.Latch
		barrier.Notify(func() { either.Open() })
		stalled.Notify(func() { either.Open() })
		t.sys.Executor().Wait(&either)
	}
}

// targets returns the distinct targets of the routes.
func (t *Table) targets() (all []actor.PID) {
	for i := range t.routes {
		r := &t.routes[i]
		r.mu.Lock()
		target := r.target
		r.mu.Unlock()
		if !slices.Contains(all, target) {
			all = append(all, target)
		}
	}
	return all
}

// InboxAt returns the inbox of another node.
func (t *Table) InboxAt(n membership.Node) actor.PID {
	return t.sys.RefOf(actor.Location{System: t.sys.Name(), Addr: n.Addr, UID: n.UID, Path: InboxRoot + t.name})
}

// inherit takes a message of a former host's backlog. Once its entity may run, that message would come out of order.
func (t *Table) inherit(m Message) error {
	reason, fits := actor.DropStopped, false
	if shard, err := t.ShardOf(m.ID); err == nil {
		t.withHosted(shard, func(s *entitySet) {
			if _, state := s.formerHostOf(m.ID); !s.inheriting && state != idTaken {
				return
			}
			m.overdue = true // in case the shard moves on before the entity starts
			m.exempt = true  // the former host has accepted the message, so no limit refuses it
			t.NoteProgress()
			reason, fits = t.reserve(&m, s.inherited, true)
			if fits {
				s.inherited = append(s.inherited, m)
			}
		})
	}
	if !fits {
		return t.drop(m, reason)
	}
	return nil
}
