package client

import (
	"maps"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/client/internal/framing"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// actorRef is the receiver behind a ref that can be watched.
type actorRef struct {
	remoteRef
	connector actor.PID
}

func (r *actorRef) Traits() ref.Traits { return ref.Traits{Watchable: r, Isolated: true} }

// watched tells the connector whether a ref has watchers.
type watched struct {
	ref actor.PID
	at  core.Target
	yes bool
}

// Watched passes on that the ref has its first watcher, or none any more. It returns false if
// the client is closed.
func (r *actorRef) Watched(yes bool) bool {
	return r.connector.TryTell(watched{r.pid, r.target, yes}) == nil
}

// watch is a ref that has watchers.
type watch struct {
	ref    actor.PID
	target core.Target
	conn   *framing.Conn // where the gateway watches the actor; nil: the client isn't connected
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

// sendWatches asks the gateway to watch what it doesn't watch yet.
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

// endWatch tells the watchers of a ref that its actor has ended.
func (c *connector) endWatch(ctx *actor.Context, n uint64) {
	if w := c.watches[n]; w != nil {
		c.forgetWatch(n)
		ctx.System().RefEnded(w.ref)
	}
}

// endWatches ends the watches on the current connection, because refs made by [Actor] lead to another
// node from now on. Refs that the cluster has sent still lead to the same actor, so the next gateway
// watches it; but a stream ends with its gateway. With all, endWatches ends every watch.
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
