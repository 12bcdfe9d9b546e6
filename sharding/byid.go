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
	e := s.engine
	return actor.Narrow[M](e.sys.NewRef("/sharding-by-id/"+e.name, extractor[M]{e, extract}))
}

// extractor forwards messages to the entities whose ids are in them.
type extractor[M any] struct {
	*engine
	id func(M) string
}

func (x extractor[M]) DeliverTraced(msg any, from actor.PID, t actor.Trace) error {
	return x.send(msg, host.Message{Msg: actor.WithTrace(msg, t), From: from})
}

func (x extractor[M]) Deliver(msg any, from actor.PID) error {
	return x.send(msg, host.Message{Msg: msg, From: from})
}

// DeliverAtOnce is DeliverTraced that doesn't wait for a full mailbox.
func (x extractor[M]) DeliverAtOnce(msg any, from actor.PID, t actor.Trace) error {
	return x.send(msg, host.Message{Msg: actor.WithTrace(msg, t), From: from, AtOnce: true})
}

// DeliverOrRetry is DeliverTraced for a sender that waits while a connection or buffer is full.
func (x extractor[M]) DeliverOrRetry(msg any, from actor.PID, t actor.Trace, atOnce bool) (*actor.Latch, error) {
	return host.Retry(x.send(msg, host.Message{Msg: actor.WithTrace(msg, t), From: from, AtOnce: atOnce, Patient: true}))
}

// DeliverAsk is DeliverTraced for a request that an entity of this node may be waiting for.
func (x extractor[M]) DeliverAsk(msg any, from actor.PID, t actor.Trace, origin context.Context) error {
	return x.send(msg, host.Message{Msg: actor.WithTrace(msg, t), From: from, Origin: origin})
}

// LocalActor lets package actor find cycles of asks.
func (x extractor[M]) LocalActor(msg any) actor.PID {
	if entity := x.PossibleHops(msg); len(entity) > 0 {
		return entity[0]
	}
	return actor.PID{}
}

func (x extractor[M]) send(msg any, h host.Message) error {
	m, ok := msg.(M)
	if !ok {
		x.sys.Drop(x.region, msg, h.From, actor.DropRefused)
		return fmt.Errorf("sharding %q: %T is no message of its entities", x.name, msg)
	}
	var err error
	if h.ID, err = x.extract(m); err != nil {
		asker.Refuse(x.sys, x.region, msg, h.From, actor.DropRefused, err)
		return err
	}
	return x.host.Send(h)
}

func (x extractor[M]) extract(m M) (_ string, err error) {
	defer contain.Panic(func(p *actor.PanicError) {
		err = fmt.Errorf("sharding %q: the function of ByID panics on a %T: %v", x.name, m, p.Value)
	})
	return x.id(m), nil
}

// DelayCause tells an asker that has given up what may delay all entities.
func (x extractor[M]) DelayCause() error {
	return cmp.Or(x.registration.load().missing(x.name), x.host.StoreErr())
}

// PossibleHops returns the entity of a message, for an asker that has given up.
func (x extractor[M]) PossibleHops(msg any) []actor.PID {
	if m, ok := msg.(M); ok {
		if id, err := x.extract(m); err == nil {
			return []actor.PID{x.host.Ref(id)}
		}
	}
	return nil
}
