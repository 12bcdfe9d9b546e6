package actor

import (
	"reflect"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/wire"
)

// Adapt returns a ref through which the running actor can receive messages of a foreign type, In.
// Each message sent to the ref is passed to convert on the actor's turn, and the actor then handles
// the result with the original sender. If convert fails, the actor fails. The ref can be watched,
// and can be used from other nodes. It stays valid across restarts, until the actor stops.
//
// An actor has one adapter for each type In. Adapting the same type again, as PreStart does after a
// restart, replaces the conversion and returns the same ref.
func Adapt[In, Out any](ctx *Context, convert func(In) Out) Ref[In] {
	ctx.onTurn()
	c := ctx.cell
	x := c.extras()
	in := reflect.TypeFor[In]()
	a := x.adapters[in]
	if a == nil {
		a = &adapter{owner: c}
		a.process = process{sys: c.sys, t: a}
		if x.adapters == nil {
			x.adapters = map[reflect.Type]*adapter{}
		}
		x.adapters[in] = a
		c.sys.act(activity{Kind: handle.ActivityAdapted, Actor: ctx.Self(), Other: PID{p: &a.process}})
	}
	a.convert = func(msg any) (any, bool) {
		m, ok := msg.(In)
		if !ok {
			return msg, false
		}
		return convert(m), true
	}
	return Ref[In]{p: &a.process}
}

// adapter implements the ref that [Adapt] returns. It is an additional address of its owner, for
// messages that must be converted before the owner handles them.
type adapter struct {
	process
	owner *cell
	// temp is the number of the temporary address at which other nodes can reach this adapter. It
	// is 0 until an address is needed.
	temp atomic.Uint64
	// convert converts a message for the owner, and returns false if the message has the wrong
	// type. It is accessed only on the owner's turn.
	convert func(any) (any, bool)
}

// adapted wraps a message that was sent to an adapter, while the message waits unconverted in the
// mailbox of the adapter's owner.
type adapted struct {
	by  *adapter
	msg any
}

func (a *adapter) deliver(env envelope) error { return a.owner.deliver(a.wrap(env)) }

// wrap returns env with its message marked as sent to this adapter, so that the owner converts the
// message before handling it.
func (a *adapter) wrap(env envelope) envelope {
	msg, carried := wire.Split(env.msg)
	return envelope{msg: carried.On(&adapted{by: a, msg: msg}), from: env.from}
}

// signal passes watches on to the owner and ignores all other signals.
func (a *adapter) signal(s signal) {
	if s.kind == signalWatch || s.kind == signalUnwatch {
		a.owner.signal(s)
	}
}

func (a *adapter) location() Location {
	return a.owner.sys.tempLocation(&a.process, &a.temp, lastingMark)
}

// due converts the message after c has taken it from the mailbox. If the message has the wrong type
// for the adapter, due reports it as unhandled and returns false.
func (m *adapted) due(c *cell, env envelope) (envelope, bool) {
	c.observeHandling(env, false)
	if a := askScopeOf(env.from); a != nil { // if the conversion panics, the ask must fail too
		c.from = env.from
		a.askRecord.Apply(asks.Convert, c.asHandler())
	}
	msg, ok := m.by.convert(m.msg)
	env.msg = msg
	if !ok {
		c.msg, c.from = m.msg, env.from
		c.sys.unhandled(&c.ctx)
	}
	return env, ok
}

// plain removes the runtime's wrappers (trace, metadata and adapter) from msg. It also returns the
// ref that the sender used: the adapter if there was one, and otherwise to.
func plain(to PID, msg any) (PID, any) {
	msg = untraced(msg)
	if m, ok := msg.(*adapted); ok {
		return PID{p: &m.by.process}, m.msg
	}
	return to, msg
}

// release frees the resources that survive restarts: the names of the actor's adapters, and its
// [Lifetime] timer. It is called when the actor has stopped.
func (x *extras) release(s *System) {
	for _, a := range x.adapters { //det:ok releasing commutes
		s.temps.release(&a.temp)
	}
	if x.rare != nil && x.rare.life != nil {
		x.rare.life.Stop()
	}
}
