package sharding

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// RefIn returns a ref to the entity with the given id in another zone. Each zone has its own entity
// for an id; [Sharding.Ref] leads to the one in the local zone. The nodes of both zones must have
// started this entity type. The ref works on this node only.
//
// Messages are sent to an entrance: a node of the other zone that has started the entity type, and
// routes them to the entity. They stay in order when members join or leave, and when another member
// relays them around a broken link. No message is lost when a member leaves gracefully.
//
// If the entrance becomes unreachable while tells may be in flight through it, later messages wait
// up to a minute for it to return or be downed. If only asks were sent, another entrance takes over
// at once, and a delayed request may be overtaken.
//
// Messages become dead letters if this node still doesn't know the zone 10 s after [Start], and
// after some seconds if the zone is cut off.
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

// ZoneReachable implements replicas.Zone.
func (z *crossZoneRef) ZoneReachable() bool { return z.zones.reaches(z.zone, z.id) }

func (z *crossZoneRef) Traits() ref.Traits { return ref.Traits{Locator: z} }

// LocalActor returns no actor, because the entity runs in another zone.
func (*crossZoneRef) LocalActor(any) actor.PID { return actor.PID{} }

func (z *crossZoneRef) Explain(any) ref.Explanation {
	return ref.Explained(z.zones.explain(z.zone, z.id))
}
