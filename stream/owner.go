package stream

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/contain"
	"github.com/troupe-go/troupe/internal/local/flow"
)

// owner limits the life of a stream's end: a context, or the incarnation of the actor whose Context it
// is. The deadline of the actor's current request doesn't count.
type owner struct {
	ctx context.Context
	sys *actor.System
}

func (o owner) incarnation() (lifecycle.Incarnation, bool) {
	turn, inTurn := o.ctx.(*actor.Context)
	if !inTurn {
		return nil, false
	}
	return access.Turn(turn).Incarnation(), true
}

// values returns the context whose values the functions of the stream see.
func (o owner) values() context.Context {
	if life, ok := o.incarnation(); ok {
		return life.Values()
	}
	return o.ctx
}

// registrationCheck returns the function that fails a test for an element that couldn't go to another
// node. It returns nil outside of tests, and for owners other than the entities and singletons below /system.
func (o owner) registrationCheck() func(element any) {
	turn, inTurn := o.ctx.(*actor.Context)
	if !inTurn {
		return nil
	}
	check := access.System(o.sys).Sendable
	if check == nil || !strings.HasPrefix(turn.Self().Path(), "/system/") {
		return nil
	}
	consumer := "the consumer of a stream of " + turn.Self().Path()
	return func(element any) { check(consumer, element, actor.PID{}) }
}

// keepActive keeps an entity from being passivated as idle until the context of its stream ends.
func (o owner) keepActive(until *ending.Context) {
	turn, inTurn := o.ctx.(*actor.Context)
	if !inTurn {
		return
	}
	if owners, err := flow.OwnersOf(o.sys); err == nil { // else the system has ended
		ending.AfterFunc(until, owners.Add(turn.Self()))
	}
}

// onEnd calls interrupt when the owner ends, unless stop is called first.
func (o owner) onEnd(interrupt func(cause error)) (stop func() bool) {
	life, ok := o.incarnation()
	if !ok {
		return onContextEnd(o.ctx, o.sys, interrupt)
	}
	self := o.ctx.(*actor.Context).Self()
	return life.OnEnd(func(restarts bool, failure error) {
		who := "the actor " + self.Path()
		err := stoppedError(o.sys, who)
		if restarts {
			err = fmt.Errorf("%w: %s has restarted", ErrInterrupted, who)
		}
		if failure != nil {
			err = fmt.Errorf("%w after a failure: %v", err, usable(failure)) // as text: the failure isn't the stream's own
		}
		interrupt(err)
	})
}

func onContextEnd(ctx context.Context, sys *actor.System, interrupt func(cause error)) (stop func() bool) {
	end := func() {
		interrupt(fmt.Errorf("%w: the context of one end is done: %w", ErrInterrupted, context.Cause(ctx)))
	}
	if ctx.Err() != nil {
		end()
		return func() bool { return false }
	}
	return ending.AfterFuncOn(ctx, sys.Executor(), end)
}

// usable returns an error of the program, or a replacement if the error's methods don't return, like
// those of a nil pointer. Endpoints and codecs call these methods later.
func usable(err error) error {
	if err == nil {
		return nil
	}
	if panicked, returned := callback.Isolate(func() { _, _ = err.Error(), errors.Is(err, errExited) }); !returned {
		return fmt.Errorf("an error of type %T, whose methods fail: %v", err, panicked)
	}
	return err
}

// runDetached runs a function of the program outside of all turns, and passes its result to done, also
// after a panic or runtime.Goexit.
func runDetached(sys *actor.System, f func() error, done func(error)) {
	sys.Executor().Go(func() {
		err := errExited
		defer func() { done(usable(err)) }()
		defer contain.Panic(func(failure *actor.PanicError) {
			sys.Log().Error().Err(failure).Bytes("stack", failure.Stack).Msg("the function of a stream has panicked")
			err = failure
		})
		err = f()
	})
}
