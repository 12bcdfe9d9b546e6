package delivery

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/sharding"
)

// EntityProducer reliably sends messages of type M to the entities of a cluster, from any node.
// Each entity receives its messages in order, and confirms them at its own pace. Create it with
// [NewEntityProducer]. All methods are safe for concurrent use, inside and outside actors.
type EntityProducer[M any] struct{ c *controller }

// NewEntityProducer starts a producer that sends to the entities of the given type. parent is
// either the system or an actor's Context; the producer stops when its parent stops. The entities
// need [AcceptAs] or [Accept] among the Options of their sharding.Config.
func NewEntityProducer[M, E any](parent actor.Spawner, name string, to *sharding.Sharding[E], cfg EntityConfig) (*EntityProducer[M], error) {
	err := cfg.Validate()
	if to == nil {
		err = errors.New("there are no entities: give it what sharding.Start has returned, or troupe.EventSourced, DurableState or Sharded")
	}
	var c *controller
	if err == nil {
		settings := core.Settings{Max: cfg.max(), EntityMax: cfg.entityMax()}
		c, err = newController[M](parent, name, settings, cfg.Durable, entitiesOf(parent, to))
	}
	if err != nil {
		return nil, fmt.Errorf("start producer %s: %w", wire.Excerpt(name), err)
	}
	return &EntityProducer[M]{c}, nil
}

func entitiesOf[E any](parent actor.Spawner, to *sharding.Sharding[E]) *entities {
	sys, _ := systemOf(parent) // newController reports the error
	role := to.Config().Role
	return &entities{
		ref: func(id string) (actor.PID, error) {
			if to.ShardOf(id) < 0 {
				return actor.PID{}, fmt.Errorf("%.40q is no id of an entity: it must have 1 to 170 bytes", id)
			}
			return to.Ref(id).PID(), nil
		},
		hasOtherHost: func() bool { return component.HasOtherMember(sys, role) },
		isHostedHere: func(id string) bool { return to.Locate(id).Node.UID == sys.UID() },
	}
}

// PID returns the ref to the producer's actor, for example to watch it.
func (p *EntityProducer[M]) PID() actor.PID { return p.c.pid }

// Send sends msg to the entity id. It blocks while too many messages are unconfirmed; see
// [EntityConfig] for the limits and [Producer.Send] for the errors.
func (p *EntityProducer[M]) Send(ctx context.Context, id string, msg M) error {
	return p.c.send(ctx, id, msg, nil)
}

// SendConfirmed is like Send, but also waits until the entity has confirmed the message; see
// [Producer.SendConfirmed].
func (p *EntityProducer[M]) SendConfirmed(ctx context.Context, id string, msg M) error {
	return p.c.sendConfirmed(ctx, id, msg)
}

// TrySend sends msg to the entity id without blocking. It returns [ErrNoDemand] if too many
// messages are unconfirmed.
func (p *EntityProducer[M]) TrySend(id string, msg M) error {
	return p.TrySendContext(context.Background(), id, msg)
}

// TrySendContext is like TrySend, but attaches the trace and the metadata of ctx to the message, as
// Send does.
func (p *EntityProducer[M]) TrySendContext(ctx context.Context, id string, msg M) error {
	_, err := p.c.trySend(ctx, id, msg, nil)
	return err
}

// TrySendConfirmed is like TrySend, and later reports the outcome to the given actor, in a
// [Confirmed] whose ID is the returned number. Each confirmation frees capacity, so after
// [ErrNoDemand], retry when the next Confirmed arrives.
func (p *EntityProducer[M]) TrySendConfirmed(id string, msg M, to actor.Addressable) (number uint64, err error) {
	return p.c.trySendConfirmed(id, msg, to)
}

// Flush waits until every message is confirmed; see [Producer.Flush].
func (p *EntityProducer[M]) Flush(ctx context.Context) error { return p.c.flush(ctx) }

// Close refuses new messages, waits until all accepted messages are confirmed, and stops the
// producer; see [Producer.Close].
func (p *EntityProducer[M]) Close(ctx context.Context) error { return p.c.close(ctx) }

// Accept returns a spawn option that lets entities receive messages of type M from any
// [EntityProducer], each as a [Delivery]. Add it to the Options of the sharding.Config. The
// entities' message type must be the interface any; otherwise use [AcceptAs]. To accept several
// types, add one option for each.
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
		if ctx.Sender().IsZero() {
			return // the producer's process has ended while its invitation was being forwarded
		}
		name := fmt.Sprintf("delivery-%x-%d", m.Producer, m.Flow)
		if !ctx.Child(name).IsZero() {
			return // a consumer for this invitation is already running
		}
		if _, err := consume[M](ctx, name, ctx.Sender(), m, cfg); err != nil {
			ctx.Log().Error().Err(err).Msg("an entity can't take messages of a producer")
		}
	}), nil
}

// AcceptAs is like [Accept], for entities whose message type is E. wrap converts each [Delivery] to
// an E, and runs in the entity's turn. Embed the Delivery in the result, so that an event-sourced
// entity can use its methods to recognise and confirm duplicates:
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
