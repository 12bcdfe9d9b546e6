package cluster

import (
	"context"
	"iter"
	"slices"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/load/overload"
)

// Change is the message that subscribed actors receive for every change of the view. It holds the
// new view and the resulting events, in order. The first Change contains only a
// [membership.Snapshot], unless [InitialEvents] is given. If the node's membership ends during the
// subscription, the last Change contains a [membership.Ended].
type Change struct {
	View   membership.View
	Events []membership.Event
}

// Subscribe subscribes the local actor who to the cluster's changes. The actor receives a [Change]
// with the current state, and then one for every later change, even if its mailbox is full. The
// subscription ends with [Cluster.Unsubscribe] or when the actor stops.
func (c *Cluster) Subscribe(who actor.Addressable, opts ...SubscribeOption) {
	from := applyOptions(opts)
	if c.stopped.IsOpen() {
		notify(who.PID(), c.lastChange(from))
		return
	}
	c.daemon.Tell(subscribe{who.PID(), from})
}

// notify delivers c even if the subscriber's mailbox is full. A Change must not be dropped, because
// later ones don't repeat its events.
// notify ignores the error of Offer, which itself counts a message that it drops.
func notify(who actor.PID, c Change) { _ = who.Offer(overload.Notice{Msg: c}, nil) }

// Unsubscribe ends a subscription made with [Cluster.Subscribe]. The actor still receives
// changes that are already in its mailbox.
func (c *Cluster) Unsubscribe(who actor.Addressable) { c.daemon.Tell(unsubscribe{who.PID()}) }

// lastChange returns the only Change that an actor receives if it subscribes after this node's
// membership has ended.
func (c *Cluster) lastChange(from subscribeOptions) Change {
	ended := membership.Ended{Reason: membership.Failed}
	if last := concurrent.Load(&c.last); last != nil {
		ended = last.event()
	}
	return Change{View: c.State(), Events: append(from.of(c.State()), ended)}
}

// maxQueuedEvents is how many events may wait for a slow reader of [Cluster.Events].
const maxQueuedEvents = 4096

// Events yields the current state as a [membership.Snapshot], and then all events until ctx is done
// or this node's membership has ended. In the latter case, [membership.Ended] is the last event. A
// reader that is too slow misses events, and receives another Snapshot instead. Events blocks
// between events; actors use [Cluster.Subscribe] instead.
func (c *Cluster) Events(ctx context.Context, opts ...SubscribeOption) iter.Seq[membership.Event] {
	return func(yield func(membership.Event) bool) {
		f := &eventQueue{from: applyOptions(opts)}
		c.follow(f)
		defer c.unfollow(f)
		for {
			events, wake := c.take(f)
			for _, e := range events {
				if !yield(e) {
					return
				}
				if _, last := e.(membership.Ended); last {
					return
				}
			}
			if len(events) == 0 && c.sys.Wait(ctx, wake) != nil {
				return
			}
		}
	}
}

// follow queues the current state for a new reader of [Cluster.Events], and registers the reader's
// queue f for later events.
func (c *Cluster) follow(f *eventQueue) {
	c.eventsMu.Lock()
	defer c.eventsMu.Unlock()
	f.queue = f.from.of(c.State())
	if last := concurrent.Load(&c.last); last != nil {
		f.queue = append(f.queue, last.event())
		return
	}
	c.eventQueues = append(c.eventQueues, f)
}

func (c *Cluster) unfollow(f *eventQueue) {
	c.eventsMu.Lock()
	defer c.eventsMu.Unlock()
	c.eventQueues = slices.DeleteFunc(c.eventQueues, func(o *eventQueue) bool { return o == f })
}

// take removes and returns the events queued in f. If there are none, it returns a latch that opens
// at the next change.
func (c *Cluster) take(f *eventQueue) ([]membership.Event, *actor.Latch) {
	c.eventsMu.Lock()
	defer c.eventsMu.Unlock()
	if events := f.queue; len(events) > 0 {
		f.queue = nil
		return events, nil
	}
	f.wake = new(actor.Latch)
	return nil, f.wake
}

// publish makes v the current view, and queues the events for all readers of [Cluster.Events].
func (c *Cluster) publish(v membership.View, events []membership.Event) {
	c.eventsMu.Lock()
	c.view.Store(&v)
	var woken []*actor.Latch
	for _, f := range c.eventQueues {
		f.queue = append(f.queue, events...)
		if len(f.queue) > maxQueuedEvents {
			f.queue = append([]membership.Event{membership.Snapshot{View: v}}, endOf(events)...)
		}
		if f.wake != nil {
			woken = append(woken, f.wake)
			f.wake = nil
		}
	}
	c.eventsMu.Unlock()
	for _, g := range woken { // outside the lock, because opening a latch runs callbacks
		g.Open()
	}
}

// endOf returns only the Ended event of events, or nil if there is none. That event must be
// delivered even when a slow reader's other events are discarded.
func endOf(events []membership.Event) []membership.Event {
	at := slices.IndexFunc(events, func(e membership.Event) bool { _, last := e.(membership.Ended); return last })
	if at < 0 {
		return nil
	}
	return events[at:]
}

// logEvent logs a cluster event, at a level that reflects its importance to operators.
func logEvent(ctx *actor.Context, e membership.Event) {
	level := zerolog.InfoLevel
	switch e.(type) {
	case membership.UnreachableMember, membership.MemberDowned, membership.OtherCluster, membership.UnreachableZone:
		level = zerolog.WarnLevel
	case membership.LeaderChanged, membership.RoleLeaderChanged, membership.ZoneEvent:
		level = zerolog.DebugLevel
	}
	ctx.Log().WithLevel(level).Msg(e.String())
}

// logEnd logs the end of this node's membership. hasMembers indicates whether the node's last view
// lists any member. A requested stop is logged as a sentence, because the event's own text reads
// like a failure. That text stays, because programs receive it as [actor.System.StopReason].
func logEnd(ctx *actor.Context, e membership.Ended, hasMembers bool) {
	switch {
	case e.Reason != membership.Left:
		ctx.Log().Error().Msg(e.String())
	case e.Detail == "":
		ctx.Log().Info().Msg("this node has left the cluster")
	case !hasMembers:
		ctx.Log().Info().Msg("this node stops before it has joined a cluster")
	default:
		ctx.Log().Info().Msg("this node stops before it has finished leaving the cluster: " + e.Detail)
	}
}

type (
	// subscribe and unsubscribe are the messages that [Cluster.Subscribe] and [Cluster.Unsubscribe]
	// send to the daemon.
	subscribe struct {
		who  actor.PID
		from subscribeOptions
	}
	unsubscribe struct{ who actor.PID }
)
