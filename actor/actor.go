package actor

import (
	"fmt"
	"reflect"

	"github.com/troupe-go/troupe/internal/base/assertion"
	"github.com/troupe-go/troupe/internal/wire"
)

// Actor handles messages, one at a time.
//
// An actor may also implement [PreStarter], [PostStopper] and [PreRestarter].
type Actor interface {
	// Receive handles one message, ctx.Message(). It runs on the actor's own turn, so two
	// calls never overlap. It may block. If it panics or calls ctx.Fail, the actor's
	// supervisor decides what happens.
	Receive(ctx *Context)
}

// Receiver is an actor whose messages all have type M; see [SpawnTyped]. It may implement
// the same optional interfaces as an [Actor], and [Signaler].
type Receiver[M any] interface {
	// Receive handles one message; see [Actor].
	Receive(ctx *Context, msg M)
}

// PreStarter is implemented by actors that need to initialise themselves before their first
// message.
type PreStarter interface {
	// PreStart runs when the actor starts, and again on the new instance at each restart. If
	// PreStart returns an error, the actor is stopped, unless its [Supervise] option specifies
	// otherwise.
	PreStart(ctx *Context) error
}

// PostStopper is an actor that cleans up after itself.
type PostStopper interface {
	// PostStop runs once, after the last message and after the children have stopped. At
	// a restart it runs on the old actor, before its children are stopped, unless the
	// actor is a [PreRestarter].
	//
	// For slow work, such as a last save, call [Await], which blocks here for at most 5 s. Work
	// that [Go] or [AskThen] starts is cancelled when PostStop returns, and a warning is logged.
	PostStop(ctx *Context)
}

// PreRestarter is implemented by actors that need to clean up before a restart replaces them with a
// new instance.
type PreRestarter interface {
	// PreRestart runs on the actor that failed, before its children are stopped and a
	// fresh actor takes its place. Like PostStop, it can wait for work only with [Await].
	PreRestart(ctx *Context, cause error)
}

// Signaler is implemented by a [Receiver] that also handles messages outside its protocol, such as
// [Terminated], [ReceiveTimeout] and the events that it has subscribed to. Any message of the
// receiver's own message type goes to Receive instead.
type Signaler interface {
	// Signal handles one signal, on the actor's own turn.
	Signal(ctx *Context, sig any)
}

// Of returns a new zero T. Use actor.Of[Greeter] as the factory of an actor that needs no
// arguments.
func Of[T any, P interface {
	*T
	Actor
}]() Actor {
	return P(new(T))
}

// Func is a function that acts as an [Actor].
type Func func(ctx *Context)

// Receive calls f.
func (f Func) Receive(ctx *Context) { f(ctx) }

// typed adapts a [Receiver] to the [Actor] interface. The runtime unwraps it with the inner method,
// and calls the Receiver's lifecycle hooks directly.
type typed[M any] struct{ r Receiver[M] }

// Typed converts the [Receiver] r to an [Actor], as [SpawnTyped] does. Use it to wrap a Receiver in
// an actor of your own.
func Typed[M any](r Receiver[M]) Actor { return &typed[M]{r: r} }

// PreStart calls the Receiver's PreStart, if there is one. Like PreRestart and PostStop, it exists
// for wrappers in other packages, which can't reach the Receiver directly.
func (t *typed[M]) PreStart(ctx *Context) error {
	if h, ok := t.r.(PreStarter); ok {
		return h.PreStart(ctx)
	}
	return nil
}

func (t *typed[M]) PreRestart(ctx *Context, cause error) { beforeRestart(t.r, ctx, cause) }

func (t *typed[M]) PostStop(ctx *Context) {
	if h, ok := t.r.(PostStopper); ok {
		h.PostStop(ctx)
	}
}

func (t *typed[M]) Receive(ctx *Context) {
	msg := ctx.Message()
	if assertion.Helps[M]() { // fast path for the assertion below
		if m, ok := assertion.Recall[M](&ctx.cell.sys.assertions, msg); ok {
			t.r.Receive(ctx, m)
			return
		}
		assertion.Learn[M](&ctx.cell.sys.assertions, msg)
	}
	if m, ok := msg.(M); ok {
		t.r.Receive(ctx, m)
		return
	}
	if s, ok := t.r.(Signaler); ok {
		s.Signal(ctx, msg)
		return
	}
	ctx.cell.checkTimer(reflect.TypeFor[M]())
	ctx.Unhandled()
}

func (t *typed[M]) inner() any { return t.r }

// hooks returns the value on which the runtime looks for lifecycle hooks such as PreStart: the
// user's value inside a typed or intercepted actor, or else a itself.
func hooks(a Actor) any {
	if t, ok := a.(interface{ inner() any }); ok {
		return t.inner()
	}
	return a
}

// Self returns the running actor's own ref, for messages of type M.
func Self[M any](ctx *Context) Ref[M] { return Narrow[M](ctx.Self()) }

// Become makes receive handle messages of type M from now on, until the next Become,
// [Context.Unbecome] or restart. Messages of other types are unhandled.
func Become[M any](ctx *Context, receive func(ctx *Context, msg M)) {
	ctx.Become(func(ctx *Context) {
		if m, ok := ctx.Message().(M); ok {
			receive(ctx, m)
			return
		}
		ctx.Unhandled()
	})
}

// Spawner spawns child actors. It is implemented by [System], by [Context], and by the result of
// [Context.Group].
type Spawner interface {
	Spawn(name string, factory func() Actor, opts ...SpawnOption) (PID, error)
}

// SpawnTyped spawns a child of parent whose messages have type M, and returns a typed ref to it.
// factory is called when the actor starts and at each restart.
func SpawnTyped[M any](parent Spawner, name string, factory func() Receiver[M], opts ...SpawnOption) (Ref[M], error) {
	if isNil(parent) {
		return Ref[M]{}, fmt.Errorf("spawn %s: there is no parent to spawn it on", wire.Excerpt(name))
	}
	var untyped func() Actor
	if factory != nil {
		untyped = func() Actor { return Typed(factory()) }
	}
	pid, err := parent.Spawn(name, untyped, opts...)
	return Narrow[M](pid), err
}
