package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/local/await"
	"github.com/troupe-go/troupe/internal/local/started"
	"github.com/troupe-go/troupe/internal/local/transit"
)

// Leave hands over what runs on this node, takes the node out of the cluster and stops
// the system, which can't join again. [actor.System.Stop] does the same. Leave blocks
// until the system has stopped or ctx is done. A second call only waits. Don't call it
// inside Receive: use [Cluster.RequestLeave] there.
//
// Leave follows the system's coordinated shutdown. Shards are handed over in
// [actor.PhaseClusterShardingRegion]. The node becomes Leaving in
// [actor.PhaseClusterLeave], and Exiting when the others agree. If there are other zones, it
// then goes on forwarding their messages for 2.5 s, and until their senders have sent the last message.
// Singletons are handed over in [actor.PhaseClusterExiting]. The node is removed in
// [actor.PhaseClusterExitingDone]. If the others can't agree in time, because some are
// unreachable, the node leaves anyway, and the rest declares it dead later. While an entity
// or singleton doesn't return from Receive, the node stays in the cluster; see
// [actor.System.HoldStop].
func (c *Cluster) Leave(ctx context.Context) error { return c.sys.Stop(ctx) }

func (c *Cluster) addLeaveTasks() error {
	for _, t := range []struct {
		phase actor.Phase
		name  string
		run   func(context.Context) error
	}{
		{actor.PhaseClusterLeave, "leave the cluster", func(ctx context.Context) error {
			c.daemon.Tell(membership.Leave{Addr: c.self.Addr})
			if err := c.sys.Wait(ctx, &c.exiting); err != nil {
				return err
			}
			c.awaitOtherZones(ctx)
			return nil
		}},
		{actor.PhaseClusterExiting, "wait until all others know", func(ctx context.Context) error {
			if err := c.sys.Wait(ctx, &c.exiting); err != nil {
				return err
			}
			c.links.Drain(c.hasSuccessor())
			return nil
		}},
		{actor.PhaseClusterExitingDone, "be removed from the cluster", func(ctx context.Context) error {
			for _, hold := range started.All[started.ExitHold](c.sys) {
				_ = c.sys.Wait(ctx, hold.Over) // the node leaves in any case
			}
			c.flush()
			return transit.Within(c.sys, "the removal from the cluster", c.sys.PhaseTimeout(actor.PhaseClusterExitingDone), c.awaitRemoval)
		}},
		{actor.PhaseClusterShutdown, "stop the cluster's actors", func(ctx context.Context) error {
			c.links.Close()
			// Stop the heartbeat actor first: if its parent stopped it, the messages in
			// its mailbox would become dead letters.
			err := c.sys.Wait(ctx, &c.silent)
			c.sys.StopActor(c.daemon)
			err = errors.Join(err, c.sys.Wait(ctx, &c.stopped))
			c.awaitLastReceipt(ctx)
			return err
		}},
	} {
		add := (*actor.System).AddStopTask
		if t.phase == actor.PhaseClusterExiting || t.phase == actor.PhaseClusterExitingDone {
			add = transit.AddStopTask // these tasks wait for messages in transit
		}
		if _, err := add(c.sys, t.phase, t.name, func(ctx context.Context) error {
			if err := c.sys.Wait(ctx, &c.spawned); err != nil {
				return err
			}
			if t.phase != actor.PhaseClusterShutdown && c.ended.IsOpen() {
				return nil
			}
			return t.run(ctx)
		}); err != nil {
			return err
		}
	}
	return nil
}

// lastReceiptWithin is how long a downed node waits for the receipt of its last messages. Only a link that has
// broken without being noticed yet takes that long.
const lastReceiptWithin = 500 * time.Millisecond

// awaitLastReceipt waits until the members have read that this node is down. A process may exit as soon as its last
// actor has stopped, which is before the goodbye of remoting. Without either message, the removal of the node is delayed.
func (c *Cluster) awaitLastReceipt(ctx context.Context) {
	if c.stopped.IsOpen() && c.lastReceipt != nil {
		await.Within(ctx, c.sys, c.lastReceipt, lastReceiptWithin)
	}
}

// flush waits until the others have read what this node has sent, because they close its connections when they
// remove it.
func (c *Cluster) flush() {
	if !c.exiting.IsOpen() { // the others can't agree, and so won't remove the node soon
		return
	}
	c.links.Flush()
	if err := c.remote.Flush(context.Background()); err != nil {
		c.sys.Log().Info().Err(err).Msg("the node leaves although messages may still be on their way")
	}
}

// awaitRemoval asks the others to remove this node, and waits for the end of its membership.
func (c *Cluster) awaitRemoval(ctx context.Context) error {
	c.daemon.Tell(membership.ExitDone{})
	if !c.exiting.IsOpen() {
		c.daemon.Tell(giveUp{"the others could not agree to let it go in time"})
	}
	return c.sys.Wait(ctx, &c.ended)
}

// maxZoneNotice is how long other zones take to learn that a member leaves. Their observers ask this
// zone once a second, and their other members ask the observers once a second.
const maxZoneNotice = 2500 * time.Millisecond

// hasSuccessor reports whether a member stays that can handle the messages which this node forwards.
func (c *Cluster) hasSuccessor() bool {
	return slices.ContainsFunc(c.State().Members(), func(m membership.Member) bool { return m.Status == membership.Up })
}

// awaitOtherZones waits while nodes of other zones may still begin to send this node their messages for singletons
// and entities.
func (c *Cluster) awaitOtherZones(ctx context.Context) {
	if !c.cfg.zoned() || !c.hasSuccessor() {
		return
	}
	c.links.AwaitNotice(ctx, min(maxZoneNotice, c.sys.PhaseTimeout(actor.PhaseClusterLeave)/2))
}

// giveUp tells the daemon to end a node that can't leave in order.
type giveUp struct{ detail string }
