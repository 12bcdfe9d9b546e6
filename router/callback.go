package router

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/callback"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// This file protects the router actor from failures in user code, such as pickers and key
// functions. Otherwise such a failure would restart the router, and the routees of a pool would
// lose the messages in their mailboxes.

// newPicker returns the picker for routees, which must not be empty. If the user's weight function
// panics, all routees are equally likely. If a [Custom] logic panics, messages become dead letters
// until the routees change.
func (a *routerActor) newPicker(ctx *actor.Context, routees []actor.PID) Picker {
	logic, fallback := a.cfg.logic, Picker(emptyPicker{})
	var picker Picker
	if a.table != nil {
		picker = a.table.picker
	}
	switch l := logic.(type) {
	case Custom:
	case Weighted:
		l.weight = a.weight
		logic, fallback = l, randomPicker{len(routees), a.ref.random}
	default:
		return logic.newPicker(routees, picker, a.ref.random)
	}
	if panicked, returned := callback.Isolate(func() { picker = logic.newPicker(routees, picker, a.ref.random) }); !returned {
		ctx.Log().Error().Str("panic", fmt.Sprint(panicked)).Type("logic", logic).Msg("the router's logic has panicked or called runtime.Goexit for its new routees")
		return fallback
	}
	return picker
}

// routeOnTurn routes e during a turn of the router actor. If a key function or picker exits the
// goroutine, e becomes a dead letter, and the default supervision resumes the router instead of
// restarting it.
func (r *routingRef) routeOnTurn(t *table, e ref.Envelope, c sendPolicy) {
	e.MayBlock, e.AtOnce = true, false
	returned := false
	defer func() {
		if !returned {
			r.routeFailed.Store(true)
			r.sys.Drop(r.self, withoutKey(e.Plain()), e.From, actor.DropNoRoutee)
		}
	}()
	_, _ = r.route(t, e, c) // if this fails, the message becomes a dead letter
	returned = true
}

// decide is the default supervision of the router actor.
func (r *routingRef) decide(err error) actor.Directive {
	switch {
	case r.routeFailed.Swap(false):
		return actor.Resume
	case stopsByDefault(err):
		return actor.Stop
	}
	return actor.Restart
}

// stopsByDefault reports whether the default supervision stops an actor that has failed with err,
// instead of restarting it.
func stopsByDefault(err error) bool {
	_, start := errors.AsType[*actor.StartError](err)
	return start || errors.Is(err, actor.ErrDeathPact) || errors.Is(err, actor.ErrKilled)
}
