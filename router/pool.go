package router

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
)

// Pool spawns a router with n routees and returns its ref. A message goes straight from
// its sender to the routee that logic picks. The parent is a *actor.System, its Internal,
// a *actor.Context or its Group.
//
// Pool returns before the routees have started; messages wait for them. The factory is
// called for each routee and at each of its restarts, possibly on several goroutines at
// once. When the last routee has stopped, the router stops, unless it has [KeepEmpty] or a
// [Resizer].
//
// Pool fails if the name is bad or taken, the parent has stopped, or a setting is invalid.
// Then nothing has been started.
func Pool(parent actor.Spawner, name string, n int, factory func() actor.Actor, logic Logic, opts ...Option) (actor.PID, error) {
	routee := func(p *workerSlot) func() actor.Actor {
		if p == nil {
			return factory
		}
		return func() actor.Actor {
			a := factory()
			if isNil(a) {
				return a // the runtime reports the nil actor
			}
			return &balancedActor{workerSlot: p, hooks: a, receive: a.Receive}
		}
	}
	return pool(parent, name, n, factory == nil, routee, logic, opts)
}

// PoolTyped is [Pool] for routees whose messages are all of type M. The ref accepts nothing
// else; its PID also accepts [Broadcast], [GetRoutees] and the other messages of this
// package.
func PoolTyped[M any](parent actor.Spawner, name string, n int, factory func() actor.Receiver[M], logic Logic, opts ...Option) (actor.Ref[M], error) {
	routee := func(p *workerSlot) func() actor.Actor {
		if p == nil {
			return untyped(factory)
		}
		return func() actor.Actor {
			r := factory()
			if isNil(r) {
				return nil
			}
			return &balancedActor{workerSlot: p, hooks: r, receive: func(ctx *actor.Context) { receive(ctx, r) }}
		}
	}
	pid, err := pool(parent, name, n, factory == nil, routee, logic, opts)
	return actor.Narrow[M](pid), err
}

func pool(parent actor.Spawner, name string, n int, noFactory bool, routee func(*workerSlot) func() actor.Actor, logic Logic, opts []Option) (actor.PID, error) {
	if noFactory {
		return actor.PID{}, errors.New("spawn router: no factory for its routees")
	}
	cfg := config{logic: logic, n: n, routee: routee, routeeOptions: []actor.SpawnOption{escalate()}}
	return pidOf(spawn(parent, name, cfg, opts))
}

// escalate is the default supervision of routees. After a failed start, a kill or a death
// pact they stop, like any actor.
func escalate() actor.Supervise {
	return actor.Supervise{Decide: func(err error) actor.Directive {
		if stopsByDefault(err) {
			return actor.Stop
		}
		return actor.Escalate
	}}
}

// untyped converts a typed factory in the same way as actor.SpawnTyped.
func untyped[M any](factory func() actor.Receiver[M]) func() actor.Actor {
	var c factoryRecorder
	_, _ = actor.SpawnTyped(&c, "", factory) // spawns nothing
	return c.factory
}

// factoryRecorder is a Spawner that only records the factory.
type factoryRecorder struct{ factory func() actor.Actor }

// Spawn records the factory.
func (c *factoryRecorder) Spawn(_ string, factory func() actor.Actor, _ ...actor.SpawnOption) (actor.PID, error) {
	c.factory = factory
	return actor.PID{}, nil
}

// receive passes a message to a receiver, like an actor of actor.SpawnTyped.
func receive[M any](ctx *actor.Context, r actor.Receiver[M]) {
	msg := ctx.Message()
	if m, ok := msg.(M); ok {
		r.Receive(ctx, m)
		return
	}
	if s, ok := r.(actor.Signaler); ok {
		s.Signal(ctx, msg)
		return
	}
	ctx.Unhandled()
}
