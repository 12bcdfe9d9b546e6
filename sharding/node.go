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

// node is this node's identity in one sharding, and its way to the regions of all nodes. It never
// changes.
type node struct {
	sys     *actor.System
	cluster *cluster.Cluster
	self    membership.Node
	name    string
	config  Config[any] // in force
	region  actor.PID   // by path, because it is needed before the actor exists
}

func newNode(cl *cluster.Cluster, cfg Config[any]) *node {
	sys := cl.System()
	return &node{sys: sys, cluster: cl, self: cl.Self(), name: cfg.Name, config: cfg, region: sys.RefAt("", "/system/"+actorName(cfg.Name))}
}

func actorName(name string) string { return strings.TrimPrefix(host.RegionRoot, "/system/") + name }

// tickEvery is how often a region or coordinator checks what is due.
const tickEvery = 250 * time.Millisecond

type tick struct{}

func (n *node) regionAt(at membership.Node) actor.PID {
	if at == n.self {
		return n.region
	}
	return n.sys.RefOf(actor.Location{System: n.sys.Name(), Addr: at.Addr, UID: at.UID, Path: "/system/" + actorName(n.name)})
}

// send sends a protocol message to the region on a node. The region forwards it to the
// coordinator if it is meant for that.
func (n *node) send(ctx *actor.Context, to membership.Node, msg any) {
	ctx.Tell(n.regionAt(to), msg)
}

func (n *node) log(ctx *actor.Context, note core.Note) {
	ev := ctx.Log().Info()
	if note.Warn {
		ev = ctx.Log().Warn()
	}
	ev = ev.Str("sharding", n.name).Stringer("node", note.Node)
	if note.Shard >= 0 {
		ev = ev.Int("shard", note.Shard)
	}
	ev.Msg(note.Text)
}

// isAbsent reports whether err is the answer of another node that it has no such
// actor.
func isAbsent(err error) bool {
	_, said := errors.AsType[*actor.RemoteError](err)
	letter, dropped := errors.AsType[*actor.DeadLetterError](err)
	return said && dropped && letter.Reason == actor.DropStopped
}
