package sharding

import (
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// RefIn returns a ref to the entity of another zone. Each zone has its own entity for an id;
// [Sharding.Ref] leads to the one of this zone. The nodes of both zones must have started
// sharding of this name.
//
// Messages enter the zone at one of its nodes, which finds the entity. They stay in order
// while the members of the zone stay the same. They become dead letters while this node
// doesn't know the zone, and after some seconds if the zone is cut off. The ref works on this
// node only.
func (s *Sharding[M]) RefIn(zone, id string) actor.Ref[M] {
	e := s.engine
	return actor.Narrow[M](e.sys.NewRef("/sharding-in/"+zone+"/"+e.name+"/"+host.Escape(id), &crossZoneRef{e, zone, id}))
}

// crossZoneRef is the handler behind the ref to an entity of another zone.
type crossZoneRef struct {
	*engine
	zone, id string
}

// DeliverTraced sends a message with its trace.
func (z *crossZoneRef) DeliverTraced(msg any, from actor.PID, t actor.Trace) error {
	return z.Deliver(actor.WithTrace(msg, t), from)
}

// Deliver sends a message to the other zone.
func (z *crossZoneRef) Deliver(msg any, from actor.PID) error {
	h := host.Message{ID: z.id, Msg: msg, From: from}
	if err := host.CheckID(z.id); err != nil {
		return z.host.Refuse(h, err)
	}
	if v, ok := z.cluster.State().InZone(z.zone); ok {
		if n, ok := v.Entrance(z.config.Role, xxhash.Sum64String(z.id)|1); ok {
			return z.host.Forward(z.host.InboxAt(n), h)
		}
	}
	return z.host.Refuse(h, fmt.Errorf("no node of zone %q with the role %q is known", z.zone, z.config.Role))
}
