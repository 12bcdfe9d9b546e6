package cluster

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
)

// SubscribeOption is an option of [Cluster.Subscribe] and [Cluster.Events].
type SubscribeOption interface{ applySubscribe(*subscribeOptions) }

// InitialEvents makes a subscription begin with the events that lead from an empty
// cluster to the current state, instead of a [membership.Snapshot]. A subscriber that
// only handles events then needs no code for the initial state.
type InitialEvents struct{}

func (InitialEvents) applySubscribe(b *subscribeOptions) { b.events = true }

// subscribeOptions holds the options of a subscription. If events is true, the initial state is
// delivered as individual events instead of a snapshot.
type subscribeOptions struct{ events bool }

func applyOptions(opts []SubscribeOption) (b subscribeOptions) {
	for _, o := range opts {
		o.applySubscribe(&b)
	}
	return b
}

// of returns the first events of a subscription that begins with view v.
func (b subscribeOptions) of(v membership.View) []membership.Event {
	if b.events {
		return gossip.Diff(membership.ViewOf(membership.State{}, v.Self), v)
	}
	return []membership.Event{membership.Snapshot{View: v}}
}

// eventQueue holds the membership events that one reader of [Cluster.Events] hasn't read yet. The
// daemon, the actor that runs the membership protocol, adds them. Cluster.eventsMu guards the
// queue.
type eventQueue struct {
	from  subscribeOptions
	queue []membership.Event
	wake  *actor.Latch // wakes the reader when events arrive; nil unless the reader is waiting
}
