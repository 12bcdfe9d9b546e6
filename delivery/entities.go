package delivery

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/sharding"
)

// EntityProducer sends messages of type M to the entities of a cluster, from any node. Each
// entity gets its messages in order, and confirms them at its own pace. Make it with
// [NewEntityProducer]. All methods are safe for concurrent use, in actors and outside.
type EntityProducer[M any] struct{ c *controller }

// NewEntityProducer starts a producer as a child of parent: an actor's Context, whose
// producer ends with it, or the system. The entities need [AcceptAs] or [Accept] among the Options of
// their sharding.Config.
func NewEntityProducer[M, E any](parent actor.Spawner, name string, to *sharding.Sharding[E], cfg EntityConfig) (*EntityProducer[M], error) {
	err := cfg.Validate()
	if to == nil {
		err = errors.New("there are no entities: give it what sharding.Start has returned, or troupe.EventSourced, DurableState or Sharded")
	}
	var c *controller
	if err == nil {
		settings := core.Settings{Max: cfg.max(), EntityMax: cfg.entityMax()}
		c, err = newController[M](parent, name, settings, cfg.Durable, func(id string) (actor.PID, error) {
			if to.ShardOf(id) < 0 {
				return actor.PID{}, fmt.Errorf("%.40q is no id of an entity: it must have 1 to 170 bytes", id)
			}
			return to.Ref(id).PID(), nil
		})
	}
	if err != nil {
		return nil, fmt.Errorf("start producer %q: %w", name, err)
	}
	return &EntityProducer[M]{c}, nil
}

// PID returns the ref to the producer's actor, for example to watch it.
func (p *EntityProducer[M]) PID() actor.PID { return p.c.pid }

// Send sends a message to an entity as soon as there is room for it; see [Producer.Send].
func (p *EntityProducer[M]) Send(ctx context.Context, id string, msg M) error {
	return p.c.send(ctx, id, msg, nil)
}

// SendConfirmed is Send that waits until the entity has confirmed the message; see
// [Producer.SendConfirmed].
func (p *EntityProducer[M]) SendConfirmed(ctx context.Context, id string, msg M) error {
	return p.c.sendConfirmed(ctx, id, msg)
}

// TrySend sends a message to an entity if there is room for it, and otherwise returns
// [ErrNoDemand].
func (p *EntityProducer[M]) TrySend(id string, msg M) error {
	return p.TrySendContext(context.Background(), id, msg)
}

// TrySendContext is TrySend for a message that carries the trace and the metadata of ctx, as those of Send do.
func (p *EntityProducer[M]) TrySendContext(ctx context.Context, id string, msg M) error {
	_, err := p.c.trySend(ctx, id, msg, nil)
	return err
}

// TrySendConfirmed is TrySend after which the actor to receives a [Confirmed] with the
// returned number. After an [ErrNoDemand], the next Confirmed says that there is room again.
func (p *EntityProducer[M]) TrySendConfirmed(id string, msg M, to actor.Addressable) (number uint64, err error) {
	return p.c.trySendConfirmed(id, msg, to)
}

// Flush waits until every message is confirmed.
func (p *EntityProducer[M]) Flush(ctx context.Context) error { return p.c.flush(ctx) }

// Close takes no more messages, waits until all are confirmed, and ends the producer; see
// [Producer.Close].
func (p *EntityProducer[M]) Close(ctx context.Context) error { return p.c.close(ctx) }

// Accept returns the spawn option with which entities take the messages of every
// [EntityProducer] of type M, each as a [Delivery]. Put it into the Options of the
// sharding.Config, whose message type must be any; for another type, use [AcceptAs].
// An entity can accept several types.
func Accept[M any](sys *actor.System, cfg ConsumerConfig) (actor.SpawnOption, error) {
	if err := errors.Join(cfg.Validate(), Register(sys.Registry())); err != nil {
		return nil, fmt.Errorf("accept messages: %w", err)
	}
	accepted, err := acceptedTypesOf(sys)
	if err != nil {
		return nil, fmt.Errorf("accept messages: %w", err)
	}
	typ := typeOf[M](sys)
	accepted.add(typ)
	return actor.Intercept(func(ctx *actor.Context, msg any, next func(msg any)) {
		m, ok := msg.(core.Invite)
		if !ok || !typ.matches(m.Type) && accepted.contains(m.Type) {
			next(msg)
			return
		}
		if !typ.matches(m.Type) {
			if _, registered := core.RegisteredName(m.Type); !registered {
				ctx.Reply(core.Refused{Attempt: m.Flow, Problem: "the entity doesn't know the Go type " + m.Type})
			}
			return // the producer logs an entity that never joins
		}
		name := fmt.Sprintf("delivery-%x-%d", m.Producer, m.Flow)
		if !ctx.Child(name).IsZero() {
			return // it has joined already
		}
		if _, err := consume[M](ctx, name, ctx.Sender(), m, cfg); err != nil {
			ctx.Log().Error().Err(err).Msg("an entity can't take messages of a producer")
		}
	}), nil
}

// AcceptAs is [Accept] for entities whose messages have the type E. wrap turns each [Delivery] into
// such a message, on the entity's turn. Embed the Delivery in the message: the message then has the
// methods by which an event-sourced entity recognises and confirms a duplicate.
//
//	type Pay struct{ delivery.Delivery[Payment] }
func AcceptAs[M, E any](sys *actor.System, cfg ConsumerConfig, wrap func(Delivery[M]) E) (actor.SpawnOption, error) {
	if wrap == nil {
		return nil, errors.New("accept messages: the function that wraps a Delivery is nil")
	}
	accept, err := Accept[M](sys, cfg)
	if err != nil {
		return nil, err
	}
	return actor.Options(accept, actor.Intercept(func(_ *actor.Context, msg any, next func(msg any)) {
		if d, ok := msg.(Delivery[M]); ok {
			msg = wrap(d)
		}
		next(msg)
	}))
}
