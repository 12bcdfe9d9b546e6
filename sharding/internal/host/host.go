package host

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/local/crashloop"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/ref"
	"github.com/troupe-go/troupe/internal/local/relay"
)

// Host hosts the shards of one type of entities on one node. It outlives their actors. Methods
// with an actor.Context belong to the turn of the region, which is the parent of the shards; the
// others are safe for concurrent use.
type Host struct {
	*Table
	offers
	settings Settings
	factory  Factory
	refs     *refs
	inbox    actor.PID
	shards   map[actor.PID]*hosted // owned by the region's turn
	// transfers may still have messages to send. The region's turn owns the slice.
	transfers []*forward.Queue[Message]
	// answered has a latch for each shard whose backlog was fetched, which opens when the states have followed.
	// The region's turn owns the map.
	answered map[uint32]*actor.Latch
	// loggedFences says that the log has explained why shards move whole.
	loggedFences bool
}

// hosted is what the region's turn knows about a shard.
type hosted struct {
	Grant
	set       *entitySet
	ended     *atomic.Bool // its actor has stopped
	lingers   bool         // the region knows that it is a remnant
	stoppedAt time.Time    // when it was told to stop
}

// Grant is the right to host a shard.
type Grant struct {
	Shard uint32
	Epoch actor.Epoch
	// Leased reports whether the entities may run; nil if that needs no lease.
	Leased func() bool
	// Lease is the lease that the shard has to acquire first; nil if it has none of its own.
	Lease *owner.Client
	// Former may have states of the entities.
	Former Former
	// LingerGroups have entities of the shard that still run.
	LingerGroups []Former
}

// New returns a host without shards.
func New(sys *actor.System, s Settings, factory Factory, region Region) *Host {
	t := newTable(sys, s, region)
	return &Host{
		Table: t, settings: s, factory: factory, refs: newRefs(t),
		inbox: ref.New(sys, InboxRoot+s.Name, inbox{t}), shards: map[actor.PID]*hosted{},
	}
}

// Ref returns the ref to an entity.
func (h *Host) Ref(id string) actor.PID { return h.refs.get(id) }

// Resolve returns the ref to an entity for a path received from another node.
func (h *Host) Resolve(path string) (actor.PID, bool) { return h.refs.resolve(path) }

// Inbox returns the ref that takes messages from other nodes.
func (h *Host) Inbox() actor.PID { return h.inbox }

// StartShard spawns and watches the shard's actor before any message can reach it. The actor's name
// differs from those of earlier grants, whose actors may still exist.
func (h *Host) StartShard(ctx *actor.Context, g Grant) error {
	sh := h.newShard(g)
	name := fmt.Sprintf("%d:%d.%d", g.Shard, g.Epoch.Node, g.Epoch.Count)
	pid, err := ctx.Spawn(name, func() actor.Actor { return sh }, actor.Supervise{MaxRestarts: -1})
	if err != nil {
		return err
	}
	sh.pid = pid
	h.shards[pid] = &hosted{Grant: g, set: sh.entitySet, ended: &sh.ended}
	ctx.Watch(pid)
	h.routes[g.Shard].attach(sh.entitySet)
	h.counters.shardsStarted.Add(1)
	h.countHosted()
	return nil
}

func (h *Host) newShard(g Grant) *shard {
	s := &h.settings
	set := h.newEntitySet(home{number: g.Shard, epoch: g.Epoch, leased: g.Leased, factory: h.factory, states: &states{sys: h.sys}})
	set.daemon = s.Daemon
	set.inheriting = !g.Former.Region.IsZero()
	for _, at := range g.LingerGroups {
		set.formerHosts = append(set.formerHosts, h.routes[g.Shard].newFormerHost(at, h.inboxOf(at.Region)))
	}
	set.drain = lifecycle.Drain{Within: s.HandOffTimeout, StashWithin: s.stashTimeout()}
	if h.capacity != nil {
		set.policy = &policy{
			limit: h.capacity.share(), evict: set.stop, evictAll: set.evictAll,
			ids: func() []string {
				return set.ids(func(r *record) bool { return r.state == active || r.state == starting })
			},
			failure: func(panicked any) {
				h.sys.Log().Error().Str("sharding", s.Name).Uint32("shard", g.Shard).Str("strategy", fmt.Sprintf("%T", s.Passivation)).Str("panic", fmt.Sprint(panicked)).
					Msg("the passivation policy panics or calls runtime.Goexit; LRU takes its place in this shard")
			},
		}
		set.policy.init(s.Passivation)
	}
	sh := &shard{entitySet: set, table: h.Table, settings: s, options: s.Options, lease: g.Lease, former: g.Former}
	var interceptors []actor.SpawnOption
	if g.Leased != nil {
		interceptors = append(interceptors, actor.Intercept(set.checkLease))
	}
	if s.MeasuresBusyTime {
		interceptors = append(interceptors, actor.Intercept(set.measureBusyTime))
	}
	if len(interceptors) > 0 {
		options, _ := actor.Options(append(interceptors, s.Options...)...) // they were checked
		sh.options = []actor.SpawnOption{options}
	}
	if s.Store != nil {
		sh.remembered = &remembered{settings: s, store: s.Store, number: g.Shard, epoch: g.Epoch, onStored: sh.startID, onFlushed: sh.stopIfDrained}
	}
	if h.store != nil {
		sh.remembered.store = h.store
	}
	return sh
}

// Tick does what is due. next is the latest time at which the region calls it again.
func (h *Host) Tick(next time.Time) {
	h.refuseLateAsks(next)
	h.counters.era.Add(1)
	h.relieveAtTick()
	if h.capacity != nil && h.capacity.stalled() {
		h.evictAny()
		h.reclaimPermits()
	}
}

// ExpireOffers drops the states and backlogs that haven't been fetched in time.
func (h *Host) ExpireOffers(now time.Time) { h.discard(h.expireOffers(now)) }

// RunsEntities reports whether a shard's actor hasn't terminated yet, or an entity of a remnant still runs.
func (h *Host) RunsEntities() bool {
	for _, at := range h.shards { //det:ok any one decides
		if !at.lingers || at.set.hasRunning() {
			return true
		}
	}
	return false
}

// movesByEntity reports whether the program permits remnants.
func (h *Host) movesByEntity(ctx *actor.Context) bool {
	mayFence := !h.settings.SplitShards && h.reads.shard.Load() && h.reads.epoch.Load()
	if mayFence && !h.settings.WholeShards && !h.loggedFences {
		h.loggedFences = true
		ctx.Log().Info().Str("sharding", h.name).
			Msg("shards move whole, because their entities know Entity.Shard and an epoch, and may fence by shard; set WholeShards if they do, and SplitShards if they don't")
	}
	return !mayFence && !h.settings.WholeShards
}

// Stopped describes a grant that has ended.
type Stopped struct {
	Grant
	// Took is how long the shard took to stop, or 0 if it wasn't told to.
	Took time.Duration
	// LingerGroup says that the grant had ended earlier, and now its remnant has.
	LingerGroup bool
}

// ShardTerminated records that the actor of a shard has stopped. ok is false if pid is no shard.
func (h *Host) ShardTerminated(ctx *actor.Context, pid actor.PID) (_ Stopped, ok bool) {
	at := h.shards[pid]
	if at == nil {
		return Stopped{}, false
	}
	delete(h.shards, pid)
	if at.lingers {
		return Stopped{Grant: at.Grant, LingerGroup: true}, true
	}
	return h.giveUp(ctx, at), true
}

// ShardLingers records that a shard has become a remnant. ok is false if pid is no shard.
func (h *Host) ShardLingers(ctx *actor.Context, pid actor.PID) (_ Stopped, ok bool) {
	at := h.shards[pid]
	if at == nil {
		return Stopped{}, false
	}
	at.lingers = true
	return h.giveUp(ctx, at), true
}

// giveUp offers the states and the backlog of a shard to its next host.
func (h *Host) giveUp(ctx *actor.Context, at *hosted) Stopped {
	h.discard(h.offers.add(ctx, h.settings.Name, at.Shard, at.Epoch, at.set.states, at.set.backlog))
	at.set.backlog = nil     // refs may cache the set
	h.store.forget(at.Shard) // only now has the context of its calls ended
	stopped := Stopped{Grant: at.Grant}
	if !at.stoppedAt.IsZero() {
		stopped.Took = ctx.Now().Sub(at.stoppedAt)
		h.counters.handOffs.Add(1)
		h.counters.handingOff.Add(int64(stopped.Took))
	}
	h.counters.shardsStopped.Add(1)
	h.counters.hosted.Add(-1)
	return stopped
}

// HurryLingerGroup gives the entities of a remnant only the time of a hand-off.
func (h *Host) HurryLingerGroup(ctx *actor.Context, shard uint32, epoch actor.Epoch) {
	h.tell(ctx, h.routes[shard].lingerGroupActor(epoch), hurry{})
}

// ForceLingerGroup stops the entities of a remnant now. Their messages still follow them.
func (h *Host) ForceLingerGroup(ctx *actor.Context, shard uint32, epoch actor.Epoch) {
	h.tell(ctx, h.routes[shard].lingerGroupActor(epoch), forceStop{})
}

// ReleaseLingerGroup lets a hosted shard start the entities of a remnant that is over.
func (h *Host) ReleaseLingerGroup(ctx *actor.Context, shard uint32, epoch actor.Epoch) {
	h.tell(ctx, h.routes[shard].shardActor(), formerHostOver{epoch})
}

// PassLingering passes the news of a remnant to the hosted shard.
func (h *Host) PassLingering(ctx *actor.Context, m Lingering) {
	if int(m.Shard) < len(h.routes) {
		h.tell(ctx, h.routes[m.Shard].shardActor(), m)
	}
}

// RegionStopped records that the region's actor has stopped, and with it all shards.
func (h *Host) RegionStopped(ctx *actor.Context) {
	h.counters.shardsStopped.Add(uint64(h.counters.hosted.Swap(0)))
	for _, at := range slices.SortedFunc(maps.Values(h.shards), func(a, b *hosted) int { return cmp.Compare(a.Shard, b.Shard) }) {
		h.store.forget(at.Shard)
		h.discard(at.set.backlog)
	}
	clear(h.shards)
	if ctx.System().Stopping() {
		h.ExpireOffers(ctx.Now().Add(offerKept))
		for _, queue := range h.transfers {
			queue.Close(actor.DropStopped)
		}
		for shard := range uint32(len(h.routes)) {
			h.Close(shard)
		}
	}
}

// inboxOf returns the inbox on the node of an actor.
func (h *Host) inboxOf(pid actor.PID) actor.PID {
	if pid.IsLocal() {
		return h.inbox
	}
	at := pid.Location()
	return h.sys.RefOf(actor.Location{System: at.System, Addr: at.Addr, UID: at.UID, Path: InboxRoot + h.name})
}

// newEntitySet returns an empty set for a shard. It gets no messages before attach.
func (t *Table) newEntitySet(h home) *entitySet {
	h.reads, h.gate = &t.reads, t.gate
	s := &entitySet{home: h, shared: t.shared, mu: &t.routes[h.number].mu}
	s.guard = crashloop.Of(t.sys)
	s.tookOver = s.guard.OnAlert()
	s.observer, s.idle = s, idleClock{next: 2}
	s.newInlet = func(id string) *relay.Inlet { return t.newInlet(h.number, s.pid, id) }
	return s
}

// StopShard stops a hosted shard: immediately if now is set, and otherwise after its entities have
// handled their messages. With byEntity, busy entities may linger on this node while the shard moves.
// evacuates indicates that the node is leaving or being drained.
func (h *Host) StopShard(ctx *actor.Context, shard uint32, now, byEntity, evacuates bool) {
	at := h.shards[h.routes[shard].quiesce()]
	if at == nil {
		return // the shard has stopped already, and the region is about to be notified
	}
	if at.stoppedAt.IsZero() {
		at.stoppedAt = ctx.Now()
	}
	if now {
		at.stopNow(ctx)
	} else {
		ctx.Tell(at.set.pid, stopShard{byEntity: byEntity && h.movesByEntity(ctx), evacuates: evacuates})
	}
}

// stopNow stops the shard's actor without a hand-off. The states of its entities aren't passed on,
// because they may be incomplete.
func (at *hosted) stopNow(ctx *actor.Context) {
	at.set.states.saving.Store(false)
	ctx.Stop(at.set.pid)
}

// ResumeShard cancels the hand-off of a shard.
func (h *Host) ResumeShard(ctx *actor.Context, shard uint32) {
	if at := h.shards[h.routes[shard].resume()]; at != nil {
		at.stoppedAt = time.Time{}
		ctx.Tell(at.set.pid, resumeShard{})
	}
}

// StopLingerGroup stops a linger group immediately, and drops its messages.
func (h *Host) StopLingerGroup(ctx *actor.Context, shard uint32, epoch actor.Epoch) {
	if at := h.shards[h.routes[shard].lingerGroupActor(epoch)]; at != nil {
		at.stopNow(ctx)
	}
}

// tell sends a message to the actor of a shard or linger group, unless pid is zero or the actor has
// stopped.
func (h *Host) tell(ctx *actor.Context, pid actor.PID, msg any) {
	if at := h.shards[pid]; at != nil && !at.ended.Load() {
		ctx.Tell(pid, msg)
	}
}

// countHosted counts a new shard. If that lowers each shard's share of EntitiesMax, the other shards
// evict entities.
func (h *Host) countHosted() {
	if h.capacity == nil {
		h.counters.hosted.Add(1)
		return
	}
	before := h.capacity.share()
	h.counters.hosted.Add(1)
	if share := h.capacity.share(); share != before {
		h.eachHosted(func(s *entitySet) { s.policy.resize(share) })
	}
}
