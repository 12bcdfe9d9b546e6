package cluster

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

// Leave hands over this node's shards and singletons, takes the node out of the cluster, and stops
// the actor system, which can't join again. It is equivalent to [actor.System.Stop]. Leave blocks
// until the system has stopped or ctx is done; a second call only waits. Inside Receive, use
// [Cluster.RequestLeave] instead.
//
// Leaving is part of the system's coordinated shutdown:
//
//  1. In [actor.PhaseClusterShardingRegion], the shards are handed off.
//  2. In [actor.PhaseClusterLeave], the node becomes Leaving, and then Exiting once the cluster has
//     converged. If there are other zones, the node keeps forwarding their messages for 2.5 s, and
//     then until the senders have sent their last message.
//  3. In [actor.PhaseClusterExiting], the singletons are handed over.
//  4. In [actor.PhaseClusterExitingDone], the node is removed.
//
// If the cluster can't converge in time because members are unreachable, the node stops anyway, and
// the other members down it later. As long as an entity or singleton is stuck in Receive, the node
// stays in the cluster; see [actor.System.HoldStop].
func (c *Cluster) Leave(ctx context.Context) error { return c.sys.Stop(ctx) }

func (c *Cluster) addLeaveTasks() error {
	for _, t := range []struct {
		phase actor.Phase
		name  string
		run   func(context.Context) error
	}{
		{actor.PhaseClusterLeave, "leave the cluster", func(ctx context.Context) error {
			c.daemon.Tell(gossip.Leave{Addr: c.self.Addr})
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
			for _, hold := range component.All[component.ExitHold](c.sys) {
				_ = c.sys.Wait(ctx, hold.Over) // the node leaves even if the wait times out
			}
			c.flush()
			return transit.Within(c.sys, "the removal from the cluster", c.sys.PhaseTimeout(actor.PhaseClusterExitingDone), c.awaitRemoval)
		}},
		{actor.PhaseClusterShutdown, "stop the cluster's actors", func(ctx context.Context) error {
			c.links.Close()
			// Stop the heartbeat actor first: if its parent stopped it, the messages in
			// its mailbox would become dead letters.
			err := c.sys.Wait(ctx, &c.silent)
			c.awaitOffRoll(ctx)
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
			// The shutdown may begin before Cluster.spawn has set c.daemon, which the tasks use.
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

// offRollWithin is the longest time that a stopping node waits for the deletion of its entry from
// the roll. An entry that stays behind only delays the next cluster by a few seconds.
const offRollWithin = time.Second

func (c *Cluster) awaitOffRoll(ctx context.Context) {
	if !c.offRoll.IsOpen() {
		await.Within(ctx, c.sys, &c.offRoll, min(offRollWithin, c.sys.PhaseTimeout(actor.PhaseClusterShutdown)/2))
	}
}

// lastReceiptWithin is the longest time that a downed node waits for other members to acknowledge
// its last messages. The limit is only reached if a link has broken and that hasn't been detected
// yet.
const lastReceiptWithin = 500 * time.Millisecond

// awaitLastReceipt waits, on a downed node, until the other members have read its announcement that
// it is stopping. The wait is needed because a process may exit as soon as its last actor has
// stopped, before remoting has sent its goodbye message. If the members receive neither message,
// they delay the node's removal.
func (c *Cluster) awaitLastReceipt(ctx context.Context) {
	if c.stopped.IsOpen() && c.lastReceipt != nil {
		await.Within(ctx, c.sys, c.lastReceipt, lastReceiptWithin)
	}
}

// flush waits until the other members have read all messages from this node. It must run before the
// node is removed, because they then close their connections to it.
func (c *Cluster) flush() {
	if !c.exiting.IsOpen() { // the cluster can't converge, so it won't remove this node soon
		return
	}
	c.links.Flush()
	if err := c.remote.Flush(context.Background()); err != nil {
		c.sys.Log().Info().Err(err).Msg("the node leaves although messages may still be on their way")
	}
}

// awaitRemoval asks the others to remove this node, and waits for the end of its membership.
func (c *Cluster) awaitRemoval(ctx context.Context) error {
	c.daemon.Tell(gossip.ExitDone{})
	if !c.exiting.IsOpen() {
		c.daemon.Tell(giveUp{membership.Left, "the other members did not agree on its removal in time"})
	}
	return c.sys.Wait(ctx, &c.ended)
}

// maxZoneNotice is how long other zones may take to learn that a member is leaving. The news needs
// two hops: the oldest members of each zone poll this zone once a second, and the remaining members
// poll those oldest members once a second.
const maxZoneNotice = 2500 * time.Millisecond

// hasSuccessor reports whether any member is still Up, and can therefore handle the messages that
// this leaving node forwards.
func (c *Cluster) hasSuccessor() bool {
	return slices.ContainsFunc(c.State().Members(), func(m membership.Member) bool { return m.Status == membership.Up })
}

// awaitOtherZones waits until other zones have had time to learn that this node is leaving. Until
// then, they may still choose it as the entrance for their messages to singletons and entities.
func (c *Cluster) awaitOtherZones(ctx context.Context) {
	if !c.cfg.zoned() || !c.hasSuccessor() {
		return
	}
	c.links.AwaitNotice(ctx, min(maxZoneNotice, c.sys.PhaseTimeout(actor.PhaseClusterLeave)/2))
}

// giveUp tells the daemon to end this node's membership at once, because the node can't leave
// gracefully, or has been replaced.
type giveUp struct {
	reason membership.Reason
	detail string
}
