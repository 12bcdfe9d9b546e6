package sharding

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// RefIn returns a ref to the entity of another zone. Each zone has its own entity for an id;
// [Sharding.Ref] leads to the one of this zone. The nodes of both zones must have started
// sharding of this name.
//
// Messages enter the zone at one of its nodes that have started sharding of this name, which finds
// the entity. They stay in order when members join or leave, and when another member relays them around
// a broken link. Order is lost only if that node becomes unreachable, or leaves and has no home for
// the shard within 3 s. No message is lost when a member leaves gracefully.
// They become dead letters if this node doesn't know the zone 10 s after
// [Start], and after some seconds if the zone is cut off. The ref works on this node only.
func (s *Sharding[M]) RefIn(zone, id string) actor.Ref[M] {
	return actor.Narrow[M](s.engine.refIn(zone, id))
}

func (e *engine) refIn(zone, id string) actor.PID {
	return e.sys.NewRef("/sharding-in/"+zone+"/"+e.name+"/"+host.Escape(id), &crossZoneRef{e, zone, id})
}

// crossZoneRef is the handler behind the ref to an entity of another zone.
type crossZoneRef struct {
	*engine
	zone, id string
}

func (z *crossZoneRef) DeliverTraced(msg any, from actor.PID, t actor.Trace) error {
	return z.Deliver(actor.WithTrace(msg, t), from)
}

func (z *crossZoneRef) Deliver(msg any, from actor.PID) error {
	return z.forward(host.Message{ID: z.id, Msg: msg, From: from})
}

// DeliverAtOnce is DeliverTraced that doesn't wait for a full mailbox.
func (z *crossZoneRef) DeliverAtOnce(msg any, from actor.PID, t actor.Trace) error {
	return z.forward(host.Message{ID: z.id, Msg: actor.WithTrace(msg, t), From: from, AtOnce: true})
}

// DeliverOrRetry is DeliverTraced for a sender that waits while a connection or buffer is full.
func (z *crossZoneRef) DeliverOrRetry(msg any, from actor.PID, t actor.Trace, atOnce bool) (*actor.Latch, error) {
	return host.Retry(z.forward(host.Message{ID: z.id, Msg: actor.WithTrace(msg, t), From: from, AtOnce: atOnce, Patient: true}))
}

func (z *crossZoneRef) forward(h host.Message) error {
	if err := host.CheckID(z.id); err != nil {
		return z.host.Refuse(h, err)
	}
	return z.zones.send(z.zone, h)
}

// DelayCause tells an asker that has given up what its message waits for on this node.
func (z *crossZoneRef) DelayCause() error {
	_, cause := z.zones.explain(z.zone, z.id)
	return cause
}

// NextHop tells such an asker where its message has gone.
func (z *crossZoneRef) NextHop() actor.PID {
	next, _ := z.zones.explain(z.zone, z.id)
	return next
}
