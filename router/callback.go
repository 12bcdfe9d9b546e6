package router

import (
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/internal/local/ref"
)

// The router actor calls functions of the program. If it failed with them, it would restart, and
// the routees of a pool would lose their mailboxes.

// newPicker returns the picker for at least one routee. If the weights fail, all routees are
// equally likely; if a Custom logic fails, there is no routee until the routees change.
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

// routeOnTurn is route on the turn of the router actor. A message whose key function or picker
// ends the goroutine becomes a dead letter, and the default supervision resumes the router.
func (r *routingRef) routeOnTurn(t *table, e ref.Envelope, c courier) {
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

// stopsByDefault reports whether an actor without a supervision of its own stops after the failure.
func stopsByDefault(err error) bool {
	_, start := errors.AsType[*actor.StartError](err)
	return start || errors.Is(err, actor.ErrDeathPact) || errors.Is(err, actor.ErrKilled)
}
