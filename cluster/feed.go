package cluster

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// SubscribeOption is an option of [Cluster.Subscribe] and [Cluster.Events].
type SubscribeOption interface{ applySubscribe(*beginning) }

// InitialEvents makes a subscription begin with the events that lead from an empty
// cluster to the current state, instead of a [membership.Snapshot]. A subscriber that
// only handles events then needs no code for the initial state.
type InitialEvents struct{}

func (InitialEvents) applySubscribe(b *beginning) { b.events = true }

// beginning says how a subscription begins.
type beginning struct{ events bool }

func beginningOf(opts []SubscribeOption) (b beginning) {
	for _, o := range opts {
		o.applySubscribe(&b)
	}
	return b
}

// of returns the first events of a subscription that begins with view v.
func (b beginning) of(v membership.View) []membership.Event {
	if b.events {
		return membership.Diff(membership.ViewOf(membership.State{}, v.Self), v)
	}
	return []membership.Event{membership.Snapshot{View: v}}
}

// feed is the queue between the daemon and one reader. Cluster.feedsMu guards it.
type feed struct {
	from  beginning
	queue []membership.Event
	wake  *actor.Latch // the reader waits for it
}
