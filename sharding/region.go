package sharding

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/fitness"
	"github.com/troupe-go/troupe/internal/clustered/owner"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/sharding/internal/core"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// Messages to the region from its own node.
type (
	wantShard struct{ shard uint32 }
	// drain starts the move of all shards to other nodes. done opens when this node hosts none,
	// or when err says why that won't happen.
	drain struct {
		done actor.Latch
		err  error
	}
	resume struct{}
	// shardStuck says that a shard should stop, but some entities don't return from
	// Receive.
	shardStuck struct{ grant core.Grant }
	// shardBusy says that a shard should stop, but some entities still have work.
	shardBusy struct{ grant core.Grant }
)

// region is the actor that every node has for a sharding. It drives the core and carries
// out its effects, and is the parent of the hosted shards. The value outlives restarts of the actor.
type region struct {
	*node
	*coordination
	host         *host.Host
	registration *registration
	workers      *workers     // nil unless the entities are the workers of a daemon
	leases       *leases      // of nodes; nil: none needed
	shardLeases  *shardLeases // nil unless each shard needs a lease
	ended        *actor.Latch
	need         *fitness.Need

	// owned by the turn
	core    *core.Region
	drained bool // by an operator
	leaves  owner.Leaves
	left    bool // the core has nothing left to hand over
	leftAt  time.Time
	granted core.HostShard // the latest
	drains  []*drain

	measuredAt time.Time
	membersAt  time.Time // of the latest change of the members
	busyAt     time.Time // of the latest look for busy shards

	neverIdleAt  time.Time // of the latest look for entities that have lingered for long
	hasNeverIdle bool

	handOff    core.BeginHandOff                          // the latest of this node's own shards
	heldAt     time.Time                                  // when a hand-off of another node has last begun, or was repeated
	arrivals   map[membership.Node]*backpressure.Progress // while a leave waits for markers
	departures backpressure.Progress
	markers    []marker // that wait behind held messages
}

// marker is a LastSent for the owner of a hand-off.
type marker struct {
	to  membership.Node
	msg core.LastSent
}

// regionRef is the region as its host sees it.
type regionRef struct {
	*node
	registration *registration
}

func (r regionRef) Ref() actor.PID { return r.region }

func (r regionRef) WantHome(shard uint32) { r.region.Tell(wantShard{shard: shard}) }

func (r regionRef) WhyNoHome() error {
	if why := r.registration.leaseErr.Load(); why != nil {
		return fmt.Errorf("this node has no lease for sharding %q: %v", r.name, *why)
	}
	if at := r.registration.load(); at.registered || r.cluster.State().SelfMember().Status != membership.Removed {
		return at.missing(r.name)
	}
	return errors.New("this node is not a member of a cluster")
}

func (r regionRef) LeaseStoreFailed() { r.region.Tell(probeStore{}) }

func (r regionRef) ShardStuck(shard uint32, epoch actor.Epoch, entities []string) {
	r.sys.Publish(ShardStuck{Sharding: r.name, Shard: int(shard), Epoch: epoch, Entities: entities})
	r.region.Tell(shardStuck{core.Grant{Shard: shard, Epoch: epoch}})
}

func (r regionRef) ShardBusy(shard uint32, epoch actor.Epoch, blocked []string) {
	if len(blocked) > 0 {
		r.sys.Publish(ShardStuck{Sharding: r.name, Shard: int(shard), Epoch: epoch, Entities: blocked})
	}
	r.region.Tell(shardBusy{core.Grant{Shard: shard, Epoch: epoch}})
}

// carryOut carries out the core's effects in order, including those that result from
// them.
func (r *region) carryOut(ctx *actor.Context) {
	for effects := r.core.Take(); len(effects) > 0; effects = r.core.Take() {
		for _, e := range effects {
			r.apply(ctx, e)
		}
	}
	if !r.host.RunsEntities() {
		r.leaves.NoteIdle()
	}
	if r.left && !r.awaitsFetch() && !r.awaitsOtherHandOffs(ctx.Now()) && !r.awaitsHeld() && !r.host.IsPacing() {
		r.leaves.Complete()
	}
	r.sendMarkers(ctx)
	node, registered := r.core.Coordinator()
	r.registration.update(ctx.Now(), node, registered)
	if r.core.Drained() {
		r.endDrains(nil)
	}
}

// addMarker queues a marker, in place of an earlier marker of the same hand-off.
func (r *region) addMarker(m marker) {
	r.markers = slices.DeleteFunc(r.markers, func(o marker) bool { return o.to == m.to && o.msg.HandOff == m.msg.HandOff })
	r.markers = append(r.markers, m)
}

// sendMarkers sends the markers that no held message has to precede any more.
func (r *region) sendMarkers(ctx *actor.Context) {
	r.markers = slices.DeleteFunc(r.markers, func(m marker) bool {
		settled := r.host.Settle(m.to)
		if settled {
			r.send(ctx, m.to, wire.Behind{Path: host.InboxRoot + r.name, Msg: m.msg})
		}
		return settled
	})
}

func (r *region) endDrains(err error) {
	for _, d := range r.drains {
		d.err = err
		d.done.Open()
	}
	r.drains = nil
}

func (r *region) apply(ctx *actor.Context, e core.Effect) {
	switch e := e.(type) {
	case core.Send:
		if m, ok := e.Msg.(core.Register); ok && e.To != r.self && !r.knows(e.To) {
			r.introduce(ctx, e.To, m)
			return
		}
		if m, ok := e.Msg.(core.Stopped); ok {
			m.Warm = r.host.Offers(m.Grant.Shard, m.Grant.Epoch)
			e.Msg = m
		}
		if m, ok := e.Msg.(core.LastSent); ok { // never for this node
			r.addMarker(marker{e.To, m})
			r.sendMarkers(ctx)
			return
		}
		r.send(ctx, e.To, e.Msg)
	case core.Hold:
		r.host.Hold(e.Shard)
		r.wantIfWaiting(ctx, e.Shard) // messages may have been waiting for the connection
	case core.Open:
		target := actor.PID{}
		if e.Node != r.self {
			target = r.host.InboxAt(e.Node)
		}
		r.host.Open(e.Shard, target)
		r.askWhoDeduplicates(ctx)
	case core.Close:
		if v := r.view.Load(); v != nil && !v.roster.SelfEnded() { // the cluster shuts down, and a suspected host may still run
			r.host.StopHolding()
		}
		r.host.Close(e.Shard)
	case core.StartShard:
		r.startShard(ctx, e)
	case core.StopShard:
		if !e.Now {
			r.leaves.Moved() // the entities get their time from now on, however many shards were before them
		}
		r.host.StopShard(ctx, e.Shard, e.Now, e.ByEntity, r.drained || r.leaves.Waiting())
	case core.HurryLingerGroup:
		r.hurryLingerGroup(ctx, e)
	case core.ReleaseLingerGroup:
		r.host.ReleaseLingerGroup(ctx, e.LingerGroup.Shard, e.LingerGroup.Epoch)
	case core.ResumeShard:
		r.host.ResumeShard(ctx, e.Shard)
	case core.ShardCountMismatch:
		r.host.Exclude(r.shardCountMismatch(e.Shards))
	case core.LeaveDone:
		r.left, r.leftAt = true, ctx.Now()
	case core.Note:
		r.log(ctx, e)
	}
}

// awaitsFetch reports whether another host may still fetch the states of entities from this node.
func (r *region) awaitsFetch() bool {
	return r.host.OffersAny() && slices.ContainsFunc(r.cluster.State().Members(), func(m membership.Member) bool {
		return m.Node != r.self && m.Status == membership.Up && m.HasRole(r.config.Role)
	})
}

// knows reports whether n is the node on which the region believes the coordinator to
// run.
func (r *region) knows(n membership.Node) bool {
	at, _ := r.core.Coordinator()
	return at == n
}

// introduce registers with a node that may run the coordinator, provided that the node
// has started sharding of this name. A node that hasn't would log messages that it can't
// read.
func (r *region) introduce(ctx *actor.Context, to membership.Node, m core.Register) {
	actor.AskAsThen(ctx, r.regionAt(to), any(actor.Identify{}), func(_ actor.ActorIdentity, err error) {
		if err == nil {
			r.send(ctx, to, m)
		}
		r.registration.probed(ctx.Now(), to, isAbsent(err))
	})
}

// stopped tells the core that this node no longer hosts a shard.
func (r *region) stopped(ctx *actor.Context, shard uint32) {
	r.core.ShardStopped(ctx.Now(), shard)
	r.wantIfWaiting(ctx, shard)
}

// wantIfWaiting looks for the home of a shard if messages wait for it.
func (r *region) wantIfWaiting(ctx *actor.Context, shard uint32) {
	if r.host.Wanted(shard) {
		r.core.Want(ctx.Now(), shard)
	}
}

// drain gives up all shards while an operator wants that, or the store of their leases doesn't
// answer.
func (r *region) drain(ctx *actor.Context) {
	r.core.Drain(ctx.Now(), r.drained || r.shardLeases != nil && r.registration.storeDown.Load())
}

// shardCountMismatch returns why this node takes no part while the others have another number of
// shards; nil if theirs is 0.
func (r *region) shardCountMismatch(theirs uint32) error {
	if theirs == 0 {
		return nil
	}
	return fmt.Errorf("this node takes no part in sharding %q: it has %d Shards where the others have %d", r.name, r.config.Shards, theirs)
}

func (r *region) startShard(ctx *actor.Context, e core.StartShard) {
	granted := e.Grant
	g := host.Grant{Shard: granted.Shard, Epoch: granted.Epoch}
	for _, lingerGroup := range e.LingerGroups {
		g.LingerGroups = append(g.LingerGroups, host.Former{Region: r.regionAt(lingerGroup.Node), Epoch: lingerGroup.Epoch})
	}
	if former := r.granted.Former; r.granted.Grant == granted && former != (core.Home{}) {
		g.Former = host.Former{Region: r.regionAt(former.Node), Epoch: former.Epoch}
	}
	err := r.attachLease(&g)
	if err == nil {
		err = r.host.StartShard(ctx, g)
	}
	if err != nil { // this actor is stopping, or the settings of the lease are wrong
		ctx.Log().Error().Uint32("shard", g.Shard).Err(err).Msg("shard can't be started")
		r.core.ShardStopped(ctx.Now(), g.Shard)
		return
	}
	r.sys.Publish(ShardStarted{Sharding: r.name, Shard: int(g.Shard), Epoch: g.Epoch})
}

// attachLease says under which lease a shard runs, if it needs one.
func (r *region) attachLease(g *host.Grant) error {
	if r.leases != nil {
		session := r.leases.sessions // the core has a grant for no other
		g.Leased = func() bool { return r.leases.holds(session) }
	}
	if r.shardLeases == nil {
		return nil
	}
	own, err := r.shardLeases.of(g.Shard)
	g.Lease, g.Leased = own, own.Held
	return err
}

func (r *region) hurryLingerGroup(ctx *actor.Context, e core.HurryLingerGroup) {
	g := e.Grant
	switch e.Urgency {
	case core.Soon:
		r.leaves.Moved() // the entities get their time from now on
		r.host.HurryLingerGroup(ctx, g.Shard, g.Epoch)
	case core.Forced:
		r.host.ForceLingerGroup(ctx, g.Shard, g.Epoch)
	case core.Void:
		r.host.StopLingerGroup(ctx, g.Shard, g.Epoch)
	}
}

// maxOtherHandOffs is how long a leaving coordinator waits for the hand-offs of other nodes. Only whole shards take longer, and
// those must not use up this node's stop budget.
const maxOtherHandOffs = time.Second

func (r *region) awaitsOtherHandOffs(now time.Time) bool {
	return now.Sub(r.leftAt) < maxOtherHandOffs && r.core.CoordinatesHandOffs()
}

// askWhoDeduplicates finds out to which hosts commands may be sent again. Every release answers getCounts.
func (r *region) askWhoDeduplicates(ctx *actor.Context) {
	if r.host.Commands().HasID == nil {
		return
	}
	for _, peer := range r.host.Peers().ToAsk(ctx.Now(), r.config.RetryEvery) {
		actor.AskAsThen(ctx, r.regionAt(peer.Node), any(getCounts{}), func(c counts, err error) {
			if err == nil {
				peer.SetDeduplicates(c.Deduplicates)
				r.host.Review()
			}
		})
	}
}

// awaitsHeld reports whether a region that has handed over its shards still waits for a suspected host, or for its
// successor. The hand-over limits that wait. Nothing is held afterwards, because nobody would release it.
func (r *region) awaitsHeld() bool {
	if r.leaves.Waiting() && r.host.IsHolding() {
		return true
	}
	r.host.StopHolding()
	return false
}
