package client

import (
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// actorRef is a remoteRef that also supports watches. It implements a client's ref to an actor in
// the cluster.
type actorRef struct {
	remoteRef
	connector actor.PID
}

func (r *actorRef) Traits() ref.Traits { return ref.Traits{Watchable: r, Isolated: true} }

// watched notifies the connector that ref has gained its first watcher (yes is true) or lost its
// last one.
type watched struct {
	ref actor.PID
	at  core.Target
	yes bool
}

// Watched notifies the connector that the ref has gained its first watcher (yes is true) or lost
// its last one. It returns false if the client is closed.
func (r *actorRef) Watched(yes bool) bool {
	return r.connector.TryTell(watched{r.pid, r.target, yes}) == nil
}

// watch is the connector's record of a cluster actor that local actors are watching.
type watch struct {
	ref    actor.PID
	target core.Target
	conn   *framing.Conn // connection on which the watch was sent; nil if not yet sent
}

func (c *connector) watched(m watched) {
	n, known := c.watchNumbers[m.ref]
	switch {
	case m.yes && !known:
		c.lastWatch++
		c.watches[c.lastWatch] = &watch{ref: m.ref, target: m.at}
		c.watchNumbers[m.ref] = c.lastWatch
		if c.connected {
			c.sendWatch(c.lastWatch)
		}
	case !m.yes && known:
		if conn := c.watches[n].conn; conn != nil && conn == c.conn {
			c.write(core.Frame{Kind: core.Unwatch, Number: n})
		}
		c.forgetWatch(n)
	}
}

func (c *connector) forgetWatch(n uint64) {
	delete(c.watchNumbers, c.watches[n].ref)
	delete(c.watches, n)
}

// sendWatches sends the gateway all watches that aren't yet registered on the current connection.
func (c *connector) sendWatches() {
	for _, n := range slices.Sorted(maps.Keys(c.watches)) {
		c.sendWatch(n)
	}
}

func (c *connector) sendWatch(n uint64) {
	if w := c.watches[n]; w.conn == nil {
		w.conn = c.conn
		c.write(core.Frame{Kind: core.Watch, Number: n, Target: w.target})
	}
}

// endWatch removes watch number n, and notifies its watchers that the actor has terminated.
func (c *connector) endWatch(ctx *actor.Context, n uint64) {
	if w := c.watches[n]; w != nil {
		c.forgetWatch(n)
		access.System(ctx.System()).Refs.Ended(w.ref)
	}
}

// endWatches updates the watches when the client leaves a gateway. Refs returned by [Actor] are
// reported as terminated, because they will address another node, and so are stream endpoints,
// because streams don't survive a failover. Other refs received from the cluster still address the
// same actor, so their watches are resent to the next gateway. If all is set, every watched ref is
// reported as terminated.
func (c *connector) endWatches(ctx *actor.Context, all bool) {
	for _, n := range slices.Sorted(maps.Keys(c.watches)) {
		w := c.watches[n]
		switch {
		case all || w.conn != nil && (w.target.Kind != core.Ref || w.target.IsEndpoint()):
			c.endWatch(ctx, n)
		default:
			w.conn = nil
		}
	}
}
