package sharding

import (
	"cmp"
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/sharding/internal/host"
)

// ByID returns a ref that forwards every message to the entity whose id extract finds in
// it. The sender stays the same, so answers go directly to it. A message with an invalid
// id, or on which extract panics, becomes a dead letter. The ref works on this node only.
func (s *Sharding[M]) ByID(extract func(msg M) (id string)) actor.Ref[M] {
	accepts := func(msg any) bool {
		_, ok := msg.(M)
		return ok
	}
	return actor.Narrow[M](s.engine.byID(accepts, func(msg any) string { return extract(msg.(M)) }))
}

func (e *engine) byID(accepts func(msg any) bool, id func(msg any) string) actor.PID {
	return e.sys.NewRef("/sharding-by-id/"+e.name, extractor{e, accepts, id})
}

// extractor forwards messages to the entities whose ids are in them.
type extractor struct {
	*engine
	accepts func(msg any) bool
	id      func(msg any) string // of a message that is accepted
}

func (x extractor) DeliverTraced(msg any, from actor.PID, t actor.Trace) error {
	return x.send(msg, host.Message{Msg: actor.WithTrace(msg, t), From: from})
}

func (x extractor) Deliver(msg any, from actor.PID) error {
	return x.send(msg, host.Message{Msg: msg, From: from})
}

// DeliverAtOnce is DeliverTraced that doesn't wait for a full mailbox.
func (x extractor) DeliverAtOnce(msg any, from actor.PID, t actor.Trace) error {
	return x.send(msg, host.Message{Msg: actor.WithTrace(msg, t), From: from, AtOnce: true})
}

// DeliverOrRetry is DeliverTraced for a sender that waits while a connection or buffer is full.
func (x extractor) DeliverOrRetry(msg any, from actor.PID, t actor.Trace, atOnce bool) (*actor.Latch, error) {
	return host.Retry(x.send(msg, host.Message{Msg: actor.WithTrace(msg, t), From: from, AtOnce: atOnce, Patient: true}))
}

// DeliverAsk is DeliverTraced for a request that an entity of this node may be waiting for.
func (x extractor) DeliverAsk(msg any, from actor.PID, t actor.Trace, origin context.Context) error {
	return x.send(msg, host.Message{Msg: actor.WithTrace(msg, t), From: from, Origin: origin})
}

// LocalActor lets package actor find cycles of asks.
func (x extractor) LocalActor(msg any) actor.PID {
	if entity := x.PossibleHops(msg); len(entity) > 0 {
		return entity[0]
	}
	return actor.PID{}
}

func (x extractor) send(msg any, h host.Message) error {
	if !x.accepts(msg) {
		x.sys.Drop(x.region, msg, h.From, actor.DropRefused)
		return fmt.Errorf("sharding %q: %T is no message of its entities", x.name, msg)
	}
	var err error
	if h.ID, err = x.extract(msg); err != nil {
		asker.Refuse(x.sys, x.region, msg, h.From, actor.DropRefused, err)
		return err
	}
	return x.host.Send(h)
}

func (x extractor) extract(msg any) (_ string, err error) {
	defer contain.Panic(func(p *actor.PanicError) {
		err = fmt.Errorf("sharding %q: the function of ByID panics on a %T: %v", x.name, msg, p.Value)
	})
	return x.id(msg), nil
}

// DelayCause tells an asker that has given up what may delay all entities.
func (x extractor) DelayCause() error {
	return cmp.Or(x.registration.load().missing(x.name), x.host.StoreErr())
}

// PossibleHops returns the entity of a message, for an asker that has given up.
func (x extractor) PossibleHops(msg any) []actor.PID {
	if x.accepts(msg) {
		if id, err := x.extract(msg); err == nil {
			return []actor.PID{x.host.Ref(id)}
		}
	}
	return nil
}
