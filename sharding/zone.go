package sharding

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/ref"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// RefIn returns a ref to the entity of another zone. Each zone has its own entity for an id;
// [Sharding.Ref] leads to the one of this zone. The nodes of both zones must have started
// sharding of this name.
//
// Messages enter the zone at one of its nodes that have started sharding of this name, which finds
// the entity. They stay in order when members join or leave, and when another member relays them around
// a broken link. If that node becomes unreachable while tells may be on their way through it, later
// messages wait up to a minute until it is back or downed; without such tells, another node takes over at once, and a late
// request may be overtaken. No message is lost when a member leaves gracefully.
// They become dead letters if this node doesn't know the zone 10 s after
// [Start], and after some seconds if the zone is cut off. The ref works on this node only.
func (s *Sharding[M]) RefIn(zone, id string) actor.Ref[M] {
	return actor.Narrow[M](s.engine.refIn(zone, id))
}

func (e *engine) refIn(zone, id string) actor.PID {
	return ref.New(e.sys, "/sharding-in/"+zone+"/"+e.name+"/"+host.Escape(id), &crossZoneRef{e, zone, id})
}

// crossZoneRef is the ref to an entity of another zone.
type crossZoneRef struct {
	*engine
	zone, id string
}

func (z *crossZoneRef) Send(e ref.Envelope) (*actor.Latch, error) {
	m := host.MessageFor(z.id, e)
	if err := host.CheckID(z.id); err != nil {
		return nil, z.host.Refuse(m, err)
	}
	return z.zones.send(z.zone, m)
}

func (z *crossZoneRef) Traits() ref.Traits { return ref.Traits{Locator: z} }

// LocalActor returns no actor, because the entity runs in another zone.
func (*crossZoneRef) LocalActor(any) actor.PID { return actor.PID{} }

func (z *crossZoneRef) Explain(any) ref.Explanation {
	return ref.Explained(z.zones.explain(z.zone, z.id))
}
