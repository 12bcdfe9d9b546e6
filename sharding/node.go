package sharding

import (
	"errors"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/sharding/internal/core"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// node holds this node's identity and settings for one entity type, and addresses the regions of
// other nodes. It is immutable.
type node struct {
	sys     *actor.System
	cluster *cluster.Cluster
	self    membership.Node
	name    string
	config  Config[any] // effective settings, with defaults filled in
	// region is the ref of the local region. It is built from the path, because it is needed before
	// the actor is spawned.
	region actor.PID
}

func newNode(cl *cluster.Cluster, cfg Config[any]) *node {
	sys := cl.System()
	return &node{sys: sys, cluster: cl, self: cl.Self(), name: cfg.Name, config: cfg, region: sys.RefAt("", "/system/"+actorName(cfg.Name))}
}

func actorName(name string) string { return strings.TrimPrefix(host.RegionRoot, "/system/") + name }

// tickEvery is the interval at which a region or coordinator checks its timeouts and retries.
const tickEvery = 250 * time.Millisecond

type tick struct{}

// MarkIdlePoll lets troupetest postpone this message while the node is idle.
func (tick) MarkIdlePoll() {}

func (n *node) regionAt(at membership.Node) actor.PID {
	if at == n.self {
		return n.region
	}
	return n.sys.RefOf(actor.Location{System: n.sys.Name(), Addr: at.Addr, UID: at.UID, Path: "/system/" + actorName(n.name)})
}

// isOtherHost reports whether m is another member that is Up and can host the shards.
func (n *node) isOtherHost(m membership.Member) bool {
	return m.Node != n.self && m.Status == membership.Up && m.HasRole(n.config.Role)
}

// send sends the protocol message msg to the region on node to. Messages for the coordinator take
// the same route, and the region on its node forwards them.
func (n *node) send(ctx *actor.Context, to membership.Node, msg any) {
	ctx.Tell(n.regionAt(to), msg)
}

func (n *node) log(ctx *actor.Context, note core.Note) {
	logLine := ctx.Log().Info
	switch {
	case note.Warn:
		logLine = ctx.Log().Warn
	case note.Routine:
		logLine = ctx.Log().Debug
	}
	ev := logLine().Str("sharding", n.name).Stringer("node", note.Node)
	if note.Shard >= 0 {
		ev = ev.Int("shard", note.Shard)
	}
	ev.Msg(note.Text)
}

// isAbsent reports whether err is another node's reply that the addressed actor doesn't exist
// there.
func isAbsent(err error) bool {
	_, said := errors.AsType[*actor.RemoteError](err)
	letter, dropped := errors.AsType[*actor.DeadLetterError](err)
	return said && dropped && letter.Reason == actor.DropStopped
}
