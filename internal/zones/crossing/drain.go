package crossing

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

// relayDrain tracks whether this node has passed on all messages for a leaving entrance. It is used
// on a relay: a member that forwards messages from other zones while their direct link to the
// entrance is broken. It is updated each time that the entrance polls the relay.
type relayDrain struct {
	mu      sync.Mutex
	sources []*source
	// receipt opens when the entrance has received the last relayed message. It is nil until that
	// message has been sent.
	receipt *actor.Latch
}

// source is a node of another zone that has sent messages to an entrance through this relay.
type source struct {
	node             membership.Node
	asking, finished atomic.Bool
	arrivals         forward.Progress
	// movedAt is when data from the sending node was last seen to arrive. It is zero until the
	// leaving entrance first polls the relay.
	movedAt time.Time
}

// add records that the node origin sends through this relay, and forgets the senders that are no
// longer members.
func (e *relayDrain) add(origin membership.Node, view membership.View) {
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

// drainResponder answers a leaving entrance that asks whether it has received all messages that
// this node forwards to it from other zones.
type drainResponder struct{ *Links }

// Deliver handles the departure message of a leaving entrance. It replies true once the entrance
// has received every message that this node relays to it.
func (e drainResponder) Deliver(msg any, from actor.PID) error {
	m, ok := msg.(departure)
	if !ok {
		e.System.Drop(actor.PID{}, msg, from, actor.DropRefused)
		return errors.New("only a departure can be sent to " + backlogPath)
	}
	b := e.backlogFor(m.Node)
	sending := e.sendingSources(&b.relayDrain)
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

// sendingSources returns the nodes that may still send through this relay, because they haven't
// confirmed that they are finished. It omits nodes that are gone, are in an unreachable zone, or
// have been silent for DeliverBy.
func (l *Links) sendingSources(e *relayDrain) (sending []*source) {
	now := l.System.Clock().Now()
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, s := range e.sources {
		if s.arrivals.Changed(access.Direct.Arrivals(refAt(l.System, s.node, originPath))) || s.movedAt.IsZero() {
			s.movedAt = now
		}
		if zone, member := zoneOf(l.State(), s.node); member && !zone.Unreachable && !s.finished.Load() && now.Sub(s.movedAt) < l.DeliverBy {
			sending = append(sending, s)
		}
	}
	return sending
}

// hasArrived reports whether entrance has read all messages that this node queued in b for
// forwarding to it. Call it only after the last message was added.
func (b *backlog) hasArrived(entrance membership.Node) bool {
	empty := b.queue.Len() == 0
	b.relayDrain.mu.Lock()
	defer b.relayDrain.mu.Unlock()
	if empty && b.relayDrain.receipt == nil {
		b.relayDrain.receipt = access.Direct.Receipt(refAt(b.System, entrance, originPath))
	}
	return empty && b.relayDrain.receipt.IsOpen()
}
