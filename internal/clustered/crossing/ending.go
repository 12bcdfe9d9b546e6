package crossing

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/transit"
)

// ending is what a relay knows about the last messages for one entrance. Each question of the leaving entrance advances it.
type ending struct {
	mu      sync.Mutex
	sources []*source
	receipt *actor.Latch // opens when the entrance has the last message; nil: that message hasn't been sent
}

// source is an origin that has sent to an entrance through this relay.
type source struct {
	node             membership.Node
	asking, finished atomic.Bool
	arrivals         backpressure.Progress
	movedAt          time.Time // zero: the origin hasn't been asked yet
}

// add records an origin, and forgets the origins that are no longer members.
func (e *ending) add(origin membership.Node, view membership.View) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if slices.ContainsFunc(e.sources, func(s *source) bool { return s.node == origin }) {
		return
	}
	e.sources = append(slices.DeleteFunc(e.sources, func(s *source) bool {
		_, member := zoneOf(view, s.node)
		return !member
	}), &source{node: origin})
}

// endings answers the leaving entrances to which this node relays.
type endings struct{ *Links }

// Deliver answers whether the entrance has all messages that pass through this node.
func (e endings) Deliver(msg any, from actor.PID) error {
	m, ok := msg.(departure)
	if !ok {
		e.System.Drop(actor.PID{}, msg, from, actor.DropRefused)
		return errors.New("only a departure can be sent to " + backlogPath)
	}
	b := e.backlogFor(m.Node)
	sending := e.sendingSources(&b.ending)
	for _, s := range sending {
		if !s.asking.Swap(true) {
			e.askAt(s.node, originPath, m, transit.Max, func(finished any, _ error) {
				s.finished.Store(finished != false)
				s.asking.Store(false)
			})
		}
	}
	return from.TellFrom(len(sending) == 0 && b.hasArrived(m.Node), actor.PID{})
}

// sendingSources returns the origins that haven't confirmed their last message, except those that were silent for DeliverBy.
func (l *Links) sendingSources(e *ending) (sending []*source) {
	now := l.System.Clock().Now()
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.sources {
		if s.arrivals.Changed(actor.Arrivals(refAt(l.System, s.node, originPath))) || s.movedAt.IsZero() {
			s.movedAt = now
		}
		if zone, member := zoneOf(l.State(), s.node); member && !zone.Unreachable && !s.finished.Load() && now.Sub(s.movedAt) < l.DeliverBy {
			sending = append(sending, s)
		}
	}
	return sending
}

// hasArrived reports whether the entrance has read the whole backlog. Call it only after the last message was added.
func (b *backlog) hasArrived(entrance membership.Node) bool {
	empty := b.queue.Len() == 0
	b.ending.mu.Lock()
	defer b.ending.mu.Unlock()
	if empty && b.ending.receipt == nil {
		b.ending.receipt = actor.Receipt(refAt(b.System, entrance, originPath))
	}
	return empty && b.ending.receipt.IsOpen()
}
