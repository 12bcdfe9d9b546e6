package sharding

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/sharding/internal/core"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// Messages to the region from its own shards and linger groups.
type (
	shardLingers         struct{ shard actor.PID }
	lingerGroupChanged   struct{ lingerGroup actor.PID }
	lingerGroupCollected struct{ lingerGroup core.Home }
)

func (r regionRef) ShardLingers(shard actor.PID) { r.region.Tell(shardLingers{shard}) }

func (r regionRef) LingerGroupChanged(lingerGroup actor.PID) {
	r.region.Tell(lingerGroupChanged{lingerGroup})
}

func (r regionRef) LingerGroupCollected(shard uint32, lingerGroup host.Former) {
	r.region.Tell(lingerGroupCollected{core.Home{Shard: shard, Node: r.nodeOf(lingerGroup), Epoch: lingerGroup.Epoch}})
}

func (r regionRef) IsDead(former host.Former) bool {
	at := r.nodeOf(former)
	m, isMember := r.cluster.State().At(at.Addr)
	return !isMember || m.Node != at || m.Status == membership.Down
}

func (r regionRef) IsReachable(pid actor.PID) bool {
	former := host.Former{Region: pid}
	at := r.nodeOf(former)
	return !r.IsDead(former) && !slices.ContainsFunc(r.cluster.State().Unreachable(), func(m membership.Member) bool { return m.Node == at })
}

func (r regionRef) nodeOf(former host.Former) membership.Node {
	if former.Region.IsLocal() {
		return r.self
	}
	at := former.Region.Location()
	return membership.Node{Addr: at.Addr, UID: at.UID}
}

// receiveAboutShards handles the messages about stopping shards, linger groups, and the transfer of
// entity states.
func (r *region) receiveAboutShards(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case actor.Terminated:
		if stopped, ok := r.host.ShardTerminated(ctx, m.Ref); ok {
			r.shardTerminated(ctx, stopped)
		}
	case shardStuck:
		r.core.ShardStuck(m.grant)
	case shardBusy:
		r.core.ShardBusy(m.grant)
	case shardLingers:
		if stopped, ok := r.host.ShardLingers(ctx, m.shard); ok {
			r.publishStopped(stopped)
			r.core.ShardLingers(ctx.Now(), core.Grant{Shard: stopped.Shard, Epoch: stopped.Epoch})
			r.wantIfWaiting(ctx, stopped.Shard)
		}
	case lingerGroupChanged:
		r.host.LingerGroupChanged(ctx, m.lingerGroup)
	case lingerGroupCollected:
		r.core.LingerGroupCollected(m.lingerGroup)
	case host.GetStates:
		r.host.AnswerFetch(ctx, m)
	case host.Collect:
		if len(m.Take) > 0 || m.IsFetching {
			r.leaves.Moved()
		}
		r.host.AnswerCollect(ctx, m)
	case host.Lingering:
		r.host.PassLingering(ctx, m)
	default:
		ctx.Unhandled()
	}
}

func (r *region) shardTerminated(ctx *actor.Context, stopped host.Stopped) {
	if stopped.LingerGroup {
		r.core.LingerGroupStopped(ctx.Now(), core.Grant{Shard: stopped.Shard, Epoch: stopped.Epoch})
		return
	}
	r.publishStopped(stopped)
	r.releaseShard(ctx, stopped.Shard)
}

func (r *region) publishStopped(s host.Stopped) {
	r.sys.Publish(ShardStopped{Sharding: r.name, Shard: int(s.Shard), Epoch: s.Epoch, After: s.Took})
}

const (
	// neverIdleAfter is how long an entity may linger on its former host before it is reported in
	// the log and to the doctor.
	neverIdleAfter = time.Minute
	// neverIdleEvery is the interval at which a region checks for entities that have lingered for
	// neverIdleAfter.
	neverIdleEvery = 2 * time.Second
)

// reportNeverIdle reports to the doctor the entities that have lingered on this node for
// neverIdleAfter, and logs a message when the first one appears.
func (r *region) reportNeverIdle(ctx *actor.Context, now time.Time) {
	if now.Sub(r.neverIdleAt) < neverIdleEvery || !r.hasNeverIdle && len(r.core.LingerGroups()) == 0 {
		return
	}
	var fault error
	if all := r.host.NeverIdle(now.Add(-neverIdleAfter)); len(all) > 0 {
		sum := all[0]
		for _, others := range all[1:] {
			sum.Count += others.Count
		}
		fault = fmt.Errorf("continuously busy for %v: %v", neverIdleAfter, sum)
	}
	if fault != nil && !r.hasNeverIdle {
		ctx.Log().Info().Str("sharding", r.name).AnErr("entities", fault).
			Msg("busy entities stay on this node although their shards have moved; only LingerTimeout limits that time")
	}
	r.neverIdleAt, r.hasNeverIdle = now, fault != nil
	component.FaultsOf(r.sys).Set(component.EntitiesNeverIdle, r.name, fault)
}
