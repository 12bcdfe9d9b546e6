package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/audit"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/opaque"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/remote"
)

// daemonPath is the path of the cluster daemon on every node.
const (
	daemonName    = "cluster"
	heartbeatName = "heartbeat"
	daemonPath    = "/system/" + daemonName
	heartbeatPath = daemonPath + "/" + heartbeatName
)

// Config configures a node of a cluster. The zero value forms a cluster of one node on
// the loopback interface.
type Config struct {
	// Name is the name of the cluster. Nodes with different names never join each
	// other. Default: the name of the actor system.
	Name string
	// Listen sets the address that this node binds, and Advertise sets the address that
	// other nodes dial; see [remote.Config]. They override the fields of
	// Remote.
	Listen, Advertise string
	// Seeds are the addresses through which a node joins, written as the nodes advertise
	// them. List the same ones in the same order on every node: only the first seed ever
	// forms a cluster. More seeds make joining and restarting safer; ideally, list every
	// node that has a fixed address. Default: this node alone, which forms a cluster at
	// once.
	Seeds []string
	// JoinLater makes the node wait for [Cluster.Join] instead of joining
	// through Seeds.
	JoinLater bool
	// Bootstrap finds the other nodes where no address is known in advance, such as in
	// Kubernetes. It replaces Seeds. Set it to a Config of package cluster/bootstrap.
	// Default: none.
	Bootstrap Bootstrapper
	// Zone is the region or data centre of this node: at most 63 letters, digits, - and _.
	// The nodes of a zone have seeds, a leader and a downing decision of their own, and run
	// their own singletons and shards; a zone that is cut off from the others goes on by
	// itself. Seeds lists nodes of this zone only. Default: all nodes are in one zone.
	Zone string
	// OtherZones are addresses of nodes in other zones, written as these nodes advertise
	// them: at most 64. One that answers is enough to find all zones. Default: none.
	OtherZones []string
	// Roles are the roles of this node: at most 32 roles of at most 64 bytes each.
	Roles []string
	// AppVersion is the version of the application on this node, such as "1.4.2".
	// During a rolling update, new shards go to the newest version. Default: none. See
	// [membership.CompareVersions].
	AppVersion string
	// Downing decides which nodes survive when some can't reach each other. It must be
	// the same on all nodes. Default: [downing.KeepMajority] with its defaults.
	Downing downing.Strategy
	// Lease is the lease that [downing.LeaseMajority] needs; it also keeps a duplicate cluster from becoming ready.
	Lease Lease
	// ProofOfDeath replaces a member as soon as its process has ended, instead of after
	// the failure detector, StableAfter and the removal margin. The proof is that the operating system
	// has closed an idle connection whose two ends see the same addresses and ports. Set ProofOfDeath only
	// if no proxy between the nodes preserves both addresses and ports: the end of such a proxy would
	// look like the end of the node. The setting takes effect among the nodes that have it, so it can
	// be changed node by node. Default false.
	ProofOfDeath bool
	// CrashLoopDelay keeps one item of work, such as a durable message or a saga's step, from crashing
	// one host after another. If a host crashes while it repeats an item after an earlier crash, the
	// next attempt waits this long, plus up to half. The delay doubles with each further crash, up to
	// 16 times this value. Default 20 s; at most 1 h. Raise it if crashed nodes take longer to come back.
	// A lower value lets harmless work that was in progress at such a crash continue sooner. With a
	// negative value, this node delays nothing.
	CrashLoopDelay time.Duration
	// LogGossip logs every message of the membership protocol that this node sends or receives, at
	// the level info. Default false. It writes several lines a second.
	LogGossip bool
	// LogHeartbeats logs every heartbeat and every answer that this node receives, at the level info.
	// Default false. It writes about four lines a second for each monitored member.
	LogHeartbeats bool

	// Heartbeat configures the failure detector.
	Heartbeat Heartbeat
	// Membership has the advanced settings of the membership protocol. This package sets
	// Self, Cluster, Roles, AppVersion, Seeds and Rand.
	Membership membership.Config
	// Remote has the advanced settings of remoting, such as its transport. This package
	// sets Cluster and IgnoreFailures.
	Remote remote.Config
}

// Bootstrapper brings a node into its cluster without seeds.
type Bootstrapper interface {
	// Validate reports settings that are missing or wrong, before the node opens a port.
	Validate() error
	// Bootstrap starts the search, and returns at once. The cluster calls it once. pending
	// says why the node isn't in a cluster yet.
	Bootstrap(*Cluster) (pending func() string, err error)
}

// Cluster is a node of a cluster. Make one with [Start] or [Open]; an actor system can
// have one in its life. All methods are safe for concurrent use.
type Cluster struct {
	sys    *actor.System
	remote *remote.Remote
	name   string
	cfg    Config
	self   membership.Node
	daemon actor.PID
	audit  *audit.Audit
	// lastReceipt confirms the last messages of a downed node; nil for other nodes. The daemon sets the field before it stops.
	lastReceipt *actor.Latch
	links       crossingLinks

	contacts *contacts
	counters counters

	view            atomic.Value                     // a *membership.View, which as a type argument costs users 90 functions; written with feedsMu held
	last            opaque.Pointer[membership.Ended] // written once, before ended opens
	checksMu        sync.Mutex
	checks          []readyCheck             // registered by components of this node
	faults          opaque.Pointer[[]string] // differences from other nodes that keep this one from doing its part
	pending         opaque.Pointer[string]   // why this node isn't in a cluster yet
	obstacle        opaque.Pointer[string]   // the same, if the reason is a member that this node can't reach
	bootstrapStatus func() string            // the reason from Config.Bootstrap, or nil
	up              actor.Latch
	ended           actor.Latch
	settled         actor.Latch // up or ended
	exiting         actor.Latch // exiting or ended
	silent          actor.Latch // the heartbeat actor has stopped: no more signs of life
	stopped         actor.Latch // the daemon has stopped
	spawned         actor.Latch // daemon is set

	feedsMu sync.Mutex
	feeds   []*feed
}

// crossingLinks hides the generic queues of a *crossing.Links from the packages that name a [Cluster].
type crossingLinks interface {
	Uses(membership.Node) bool
	NoteContact()
	AwaitNotice(ctx context.Context, limit time.Duration)
	Drain(tellOrigins bool)
	Flush()
	Close()
}

// readyCheck is a condition that a component of this node has added.
type readyCheck struct {
	name  string
	check func() error
}

// System returns the actor system of this node.
func (c *Cluster) System() *actor.System { return c.sys }

// Remote returns the remoting of this node.
func (c *Cluster) Remote() *remote.Remote { return c.remote }

// Audit returns this node's part in the search for singletons and shards that run twice.
func (c *Cluster) Audit() *audit.Audit { return c.audit }

// Config returns the configuration of this node with the defaults filled in. In its field
// Remote, 0 means that something is switched off; in Downing it still means the default.
func (c *Cluster) Config() Config { return c.cfg }

// Name returns the name of the cluster.
func (c *Cluster) Name() string { return c.name }

// Self returns this node: its address and incarnation.
func (c *Cluster) Self() membership.Node { return c.self }

// State returns this node's current view of the cluster: its members, which of them are
// unreachable, the leader, the oldest. It takes no lock, and may be slightly ahead of or
// behind the events that a subscriber has seen. It has no members before the node has
// joined and after it has ended.
func (c *Cluster) State() membership.View { return *c.view.Load().(*membership.View) }

// Up returns the latch that opens when this node is Up.
func (c *Cluster) Up() *actor.Latch { return &c.up }

// Ended returns the latch that opens when this node is no longer in a cluster;
// [Cluster.Err] says why. The system then begins to stop.
func (c *Cluster) Ended() *actor.Latch { return &c.ended }

// Done returns a channel that is closed when [Cluster.Ended] opens.
func (c *Cluster) Done() <-chan struct{} { return c.ended.Done() }

// Err returns nil until this node has ended, then the reason: it wraps [ErrLeft],
// [ErrDowned], [ErrEvicted], [ErrIncompatible], [ErrNotJoined], [ErrSuperseded] or
// [ErrFailed].
func (c *Cluster) Err() error {
	last := opaque.Load(&c.last)
	if last == nil {
		return nil
	}
	return endError(c.self, *last)
}

// OnMemberUp calls f once, when this node is Up: immediately if it already is, never if
// it ends first. f runs in a turn of the cluster's actor or inside the call of
// OnMemberUp, so it must be short and must not block. A panic in f is logged.
func (c *Cluster) OnMemberUp(f func()) { c.up.Notify(c.guarded("OnMemberUp", f)) }

// OnMemberRemoved calls f once, when this node is no longer in a cluster, whatever the
// reason: immediately if that is already so. f must meet the same conditions as with
// [Cluster.OnMemberUp].
func (c *Cluster) OnMemberRemoved(f func()) { c.ended.Notify(c.guarded("OnMemberRemoved", f)) }

// guarded recovers panics of f, which would end the cluster's actor and with it the node.
func (c *Cluster) guarded(name string, f func()) func() {
	return func() {
		defer contain.Panic(func(p *actor.PanicError) {
			c.sys.Log().Error().Str("callback", name).Interface("panic", p.Value).Bytes("stack", p.Stack).
				Msg("a callback of the cluster has panicked")
		})
		f()
	}
}

// refTo returns the ref of the actor at path on node n. UID 0 stands for whichever
// incarnation runs there.
func (c *Cluster) refTo(n membership.Node, path string) actor.PID {
	return c.sys.RefOf(actor.Location{System: c.sys.Name(), Addr: n.Addr, UID: n.UID, Path: path})
}

// Stats returns the current figures. It doesn't block.
func (c *Cluster) Stats() Stats { return c.counters.snapshot() }
