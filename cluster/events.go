package cluster

import (
	"context"
	"iter"
	"slices"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/opaque"
	"github.com/troupe-go/troupe/internal/base/overload"
)

// Change is the message that subscribed actors receive: one for every change of the view,
// with all its events in order. The only event of the first Change is a
// [membership.Snapshot], unless [InitialEvents] is given. If the node ends before the
// subscriber does, the last Change has a [membership.Ended].
type Change struct {
	View   membership.View
	Events []membership.Event
}

// Subscribe sends an actor of this system a [Change] with the current state, and another
// for every change from then on. The subscription ends with [Cluster.Unsubscribe] or when
// the actor stops. A full mailbox loses no Change.
func (c *Cluster) Subscribe(who actor.Addressable, opts ...SubscribeOption) {
	from := applyOptions(opts)
	if c.stopped.IsOpen() {
		notify(who.PID(), c.lastChange(from))
		return
	}
	c.daemon.Tell(subscribe{who.PID(), from})
}

// notify sends a change even if the subscriber's mailbox is full, because each change has events of its own.
func notify(who actor.PID, c Change) { _ = who.Offer(overload.Notice{Msg: c}, nil) } // a drop has been counted

// Unsubscribe ends a subscription made with [Cluster.Subscribe]. The actor still receives
// changes that are already in its mailbox.
func (c *Cluster) Unsubscribe(who actor.Addressable) { c.daemon.Tell(unsubscribe{who.PID()}) }

// lastChange returns the Change for subscribers that come after the end of the node.
func (c *Cluster) lastChange(from subscribeOptions) Change {
	ended := membership.Ended{Reason: membership.Failed}
	if last := opaque.Load(&c.last); last != nil {
		ended = *last
	}
	return Change{View: c.State(), Events: append(from.of(c.State()), ended)}
}

// maxFeed is how many events may wait for a slow reader of [Cluster.Events].
const maxFeed = 4096

// Events yields the current state as a [membership.Snapshot], then all events until ctx
// is done or this node has ended; [membership.Ended] is then the last event. A reader
// that is too slow misses events and gets another Snapshot instead. Events blocks between
// events; actors use [Cluster.Subscribe] instead.
func (c *Cluster) Events(ctx context.Context, opts ...SubscribeOption) iter.Seq[membership.Event] {
	return func(yield func(membership.Event) bool) {
		f := &feed{from: applyOptions(opts)}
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

// follow adds a feed that begins with the current state.
func (c *Cluster) follow(f *feed) {
	c.feedsMu.Lock()
	defer c.feedsMu.Unlock()
	f.queue = f.from.of(c.State())
	if last := opaque.Load(&c.last); last != nil {
		f.queue = append(f.queue, *last)
		return
	}
	c.feeds = append(c.feeds, f)
}

func (c *Cluster) unfollow(f *feed) {
	c.feedsMu.Lock()
	defer c.feedsMu.Unlock()
	c.feeds = slices.DeleteFunc(c.feeds, func(o *feed) bool { return o == f })
}

// take returns the queued events, or a latch to wait for if there are none.
func (c *Cluster) take(f *feed) ([]membership.Event, *actor.Latch) {
	c.feedsMu.Lock()
	defer c.feedsMu.Unlock()
	if events := f.queue; len(events) > 0 {
		f.queue = nil
		return events, nil
	}
	f.wake = new(actor.Latch)
	return nil, f.wake
}

// publish makes v the current view and passes the events to the readers.
func (c *Cluster) publish(v membership.View, events []membership.Event) {
	c.feedsMu.Lock()
	c.view.Store(&v)
	var woken []*actor.Latch
	for _, f := range c.feeds {
		f.queue = append(f.queue, events...)
		if len(f.queue) > maxFeed {
			f.queue = append([]membership.Event{membership.Snapshot{View: v}}, endOf(events)...)
		}
		if f.wake != nil {
			woken = append(woken, f.wake)
			f.wake = nil
		}
	}
	c.feedsMu.Unlock()
	for _, g := range woken { // outside the lock, because opening a latch runs callbacks
		g.Open()
	}
}

// endOf returns only the Ended event, if there is one: no reader may miss it.
func endOf(events []membership.Event) []membership.Event {
	at := slices.IndexFunc(events, func(e membership.Event) bool { _, last := e.(membership.Ended); return last })
	if at < 0 {
		return nil
	}
	return events[at:]
}

// logEvent logs events that matter to operators.
func logEvent(ctx *actor.Context, e membership.Event) {
	level := zerolog.InfoLevel
	switch e := e.(type) {
	case membership.UnreachableMember, membership.MemberDowned, membership.OtherCluster, membership.UnreachableZone:
		level = zerolog.WarnLevel
	case membership.LeaderChanged, membership.RoleLeaderChanged, membership.ZoneEvent:
		level = zerolog.DebugLevel
	case membership.Ended:
		if e.Reason != membership.Left {
			level = zerolog.ErrorLevel
		}
	}
	ctx.Log().WithLevel(level).Msg(e.String())
}

type (
	// subscribe and unsubscribe come from the Cluster methods of the same name.
	subscribe struct {
		who  actor.PID
		from subscribeOptions
	}
	unsubscribe struct{ who actor.PID }
)
