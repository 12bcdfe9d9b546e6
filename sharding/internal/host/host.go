package host

import (
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// Host hosts the shards of one type of entities on one node, on behalf of the node's region. Only
// the region's actor, which is the parent of the shards, may use the fields from offers on and the
// methods that need them. The methods of [Table] and the refs are safe for concurrent use.
type Host struct {
	*Table
	factory Factory
	refs    *refs
	inbox   actor.PID
	relief  relief
	// statesWaiting is the number of warm states that have been requested, and wait behind a
	// backlog for their warm.Delivery to begin.
	statesWaiting atomic.Int64

	offers
	shards    map[actor.PID]*hosted     // the hosted shards and linger groups, by their actors
	transfers []*forward.Queue[Message] // queues outside the routes that may still hold messages
	// answered has a latch for each shard whose offer was fetched, which opens when the answer has
	// been sent.
	answered     map[uint32]*actor.Latch
	loggedFences bool // set once the log has explained why shards move as a whole
}

// hosted holds the region's data about the actor of a shard.
type hosted struct {
	Grant
	guardedSet
	ended     *atomic.Bool // set when the actor has stopped
	lingers   bool         // set once the region knows that the actor runs a linger group
	stoppedAt time.Time    // when the shard was told to stop, or zero
}

// Grant is the right to host a shard.
type Grant struct {
	Shard uint32
	Epoch actor.Epoch
	// Leased reports whether the entities may run. It is nil if they need no lease.
	Leased func() bool
	// Lease is the lease that the shard has to acquire first, or nil if it has none of its own.
	Lease *owner.Client
	// Former is the previous host, if it has warm states or a backlog for the shard.
	Former Former
	// LingerGroups are the former hosts on which entities of the shard still run.
	LingerGroups []Former
}

// New returns a host without shards.
func New(sys *actor.System, s Settings, factory Factory, region Region) *Host {
	t := newTable(sys, s, region)
	return &Host{
		Table: t, factory: factory, refs: newRefs(t), relief: relief{Table: t},
		inbox: ref.New(sys, InboxRoot+s.Name, inbox{t}), shards: map[actor.PID]*hosted{}, answered: map[uint32]*actor.Latch{},
	}
}

// Ref returns the ref to an entity.
func (h *Host) Ref(id string) actor.PID { return h.refs.get(id) }

// Resolve returns the ref to an entity for a path received from another node.
func (h *Host) Resolve(path string) (actor.PID, bool) { return h.refs.resolve(path) }

// Inbox returns the ref that receives the messages from other nodes.
func (h *Host) Inbox() actor.PID { return h.inbox }

// inboxOf returns the inbox on the node of an actor.
func (h *Host) inboxOf(pid actor.PID) actor.PID {
	if pid.IsLocal() {
		return h.inbox
	}
	at := pid.Location()
	return h.sys.RefOf(actor.Location{System: at.System, Addr: at.Addr, UID: at.UID, Path: InboxRoot + h.name})
}

// Tick performs the host's periodic work. next is the latest time at which the region calls it again.
func (h *Host) Tick(next time.Time) {
	h.refuseLateAsks(next)
	h.counters.era.Add(1)
	h.relief.tick()
	if h.capacity != nil && h.capacity.stalled() {
		h.evictAny()
		h.reclaimPermits()
	}
}

// tell sends a message to the actor of a shard or linger group, unless pid is zero or the actor has
// stopped.
func (h *Host) tell(ctx *actor.Context, pid actor.PID, msg any) {
	if at := h.shards[pid]; at != nil && !at.ended.Load() {
		ctx.Tell(pid, msg)
	}
}
