package actor

import (
	"reflect"
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/wire"
)

// Adapt returns a ref for messages of another protocol. Each message sent to it is
// converted on the actor's own turn, and handled like any message of the actor, with its
// sender. If convert fails, the actor fails. The ref can be watched and works on other
// nodes. It stays valid across restarts and ends with the actor.
//
// An actor has one adapter for each type In. Adapting the same type again, as PreStart
// does after a restart, replaces the conversion and returns the same ref.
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
		c.sys.act(Activity{Kind: ActivityAdapted, Actor: ctx.Self(), Other: PID{p: &a.process}})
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

// adapter is another address of an actor, for messages of types that the actor doesn't
// know.
type adapter struct {
	process
	owner   *cell
	temp    atomic.Uint64         // its name, once another node knows it
	convert func(any) (any, bool) // used on the owner's turn only
}

// adapted is a message in the owner's mailbox that was sent to an adapter.
type adapted struct {
	by  *adapter
	msg any
}

func (a *adapter) deliver(env envelope) error { return a.owner.deliver(a.wrap(env)) }

// wrap returns the envelope for the owner's mailbox.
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

// due converts the message when its turn comes.
func (m *adapted) due(c *cell, env envelope) (envelope, bool) {
	c.observeHandling(env, false)
	if a := askScopeOf(env.from); a != nil { // the conversion may fail
		c.from = env.from
		a.askRecord.Apply(askstate.Convert, c.asHandler())
	}
	msg, ok := m.by.convert(m.msg)
	env.msg = msg
	if !ok {
		c.msg, c.from = m.msg, env.from
		c.sys.unhandled(&c.ctx)
	}
	return env, ok
}

// plain returns the message as it was sent, and the ref it was sent to.
func plain(to PID, msg any) (PID, any) {
	msg = untraced(msg)
	if m, ok := msg.(*adapted); ok {
		return PID{p: &m.by.process}, m.msg
	}
	return to, msg
}

// release frees what outlives restarts but not the actor.
func (x *extras) release(s *System) {
	for _, a := range x.adapters { //det:ok releasing commutes
		s.temps.release(&a.temp)
	}
	if x.rare != nil && x.rare.life != nil {
		x.rare.life.Stop()
	}
}
