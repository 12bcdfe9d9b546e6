package ddata

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/core"
)

// tickEvery is how often the core is called to do what is due.
const tickEvery = 100 * time.Millisecond

// replicator is the actor that exchanges messages with the replicators of other nodes.
type replicator struct {
	d       *Data
	cluster *cluster.Cluster
	subscriptions
	saver
}

var errInterrupted = errors.New("the replicator has restarted")

// PreStart subscribes to the membership.
func (r *replicator) PreStart(ctx *actor.Context) error {
	r.saved(nil, errInterrupted) // if a former incarnation was writing
	r.cluster.Subscribe(ctx.Self())
	ctx.Every(tickEvery, tick{})
	return nil
}

// Receive passes messages to the core.
func (r *replicator) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case envelope:
		r.d.run(byReplicator, func(c *core.Core, now time.Time) core.Output { return c.Step(now, m.From, m.Msgs...) })
	case tick:
		r.checkStore(ctx)
		r.d.run(byReplicator, func(c *core.Core, now time.Time) core.Output { return c.Tick(now) })
	case flushDeltas:
		r.d.run(byReplicator, func(*core.Core, time.Time) (nothing core.Output) { return nothing })
	case cluster.Change:
		members := r.members(m.View)
		r.d.run(byReplicator, func(c *core.Core, now time.Time) core.Output { return c.SetMembers(now, members) })
	case save:
		r.save(ctx, m.batch)
	case changed:
		for _, key := range m.keys {
			r.tell(ctx, key)
		}
	case subscribe:
		r.subscribe(ctx, m)
	case unsubscribe:
		r.drop(func(s subscribe) bool { return s.key == m.key && s.who == m.who })
	case actor.Terminated:
		r.drop(func(s subscribe) bool { return s.who == m.Ref })
	case problem:
		ctx.Log().Error().Err(m.err).Str("data", r.d.cfg.name()).Msg("a change of another node can't be merged")
	case core.Large:
		ctx.Log().Warn().Str("data", r.d.cfg.name()).Int("bytes", m.Bytes).Msg(m.String())
	default:
		ctx.Unhandled()
	}
}

// members returns the nodes that have the data. They count from when they are up until they
// are removed.
func (r *replicator) members(v membership.View) (all core.Members) {
	for _, m := range v.Members() {
		if m.Status == membership.Leaving || m.Status == membership.Exiting {
			all.Leaving = append(all.Leaving, m.Node)
		}
		switch {
		case r.d.cfg.Role != "" && !m.HasRole(r.d.cfg.Role):
		case m.Node == r.d.self:
			all.Up = m.UpNumber > 0
		case m.UpNumber > 0:
			all.Peers = append(all.Peers, m.Node)
		case m.Status == membership.WeaklyUp:
			all.Weak = append(all.Weak, m.Node)
		default:
			all.Joining = append(all.Joining, m.Node)
		}
	}
	if !r.d.cfg.OwnZone {
		r.addZones(v, &all)
	}
	return all
}

// addZones adds the nodes of other zones that have the data.
func (r *replicator) addZones(v membership.View, all *core.Members) {
	role := r.d.cfg.Role
	for _, z := range v.Zones() {
		there, zone := z.View(), core.Zone{}
		for _, m := range there.Members() {
			if m.HasRole(role) {
				zone.Nodes = append(zone.Nodes, m.Node)
			}
		}
		if !z.Unreachable {
			zone.Gateways = there.Observers(role)
		}
		all.Zones = append(all.Zones, zone)
	}
	if all.ZonesUnknown = v.Zones() == nil && len(r.cluster.Config().OtherZones) > 0; len(all.Zones) > 0 {
		all.Gateways = v.Observers(role)
	}
}
