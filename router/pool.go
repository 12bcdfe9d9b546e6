package router

import (
	"errors"

	"github.com/troupe-go/troupe/actor"
)

// Pool spawns a router with n routees and returns its ref. A message goes straight from its sender
// to the routee that logic picks. parent is a *actor.System, a *actor.Context, or the result of
// System.Internal or Context.Group.
//
// Pool returns before the routees have started; messages wait for them. The factory is called for
// each routee and at each of its restarts, possibly on several goroutines at once. When the last
// routee has stopped, the router stops, unless it has [KeepEmpty] or a [Resizer].
//
// Pool returns an error, and starts nothing, if the name is invalid or in use, the parent has
// stopped, or a setting is invalid.
func Pool(parent actor.Spawner, name string, n int, factory func() actor.Actor, logic Logic, opts ...Option) (actor.PID, error) {
	if factory == nil {
		return actor.PID{}, errors.New("spawn router: no factory for its routees")
	}
	cfg := config{logic: logic, n: n, routee: factory, routeeOptions: []actor.SpawnOption{escalate()}}
	return pidOf(spawn(parent, name, cfg, opts))
}

// PoolTyped is like [Pool], for routees whose messages are all of type M. The returned ref accepts
// only that type; use its PID to send [Broadcast], [GetRoutees] and the other messages of this
// package.
func PoolTyped[M any](parent actor.Spawner, name string, n int, factory func() actor.Receiver[M], logic Logic, opts ...Option) (actor.Ref[M], error) {
	var routee func() actor.Actor
	if factory != nil {
		routee = untyped(factory)
	}
	pid, err := Pool(parent, name, n, routee, logic, opts...)
	return actor.Narrow[M](pid), err
}

// escalate returns the default supervision of routees, which escalates failures to the router.
// After a failed start, a kill or a death pact, the routee stops instead, like any actor.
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
