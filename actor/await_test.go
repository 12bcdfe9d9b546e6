package actor_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// awaiter awaits each latch that it receives and opens begun when it starts to. It records
// all other messages.
func awaiter(r *recorder, begun *actor.Latch) func() actor.Actor {
	return func() actor.Actor {
		r.add("fresh")
		return actor.Func(func(ctx *actor.Context) {
			switch m := ctx.Message().(type) {
			case error:
				ctx.Fail(m)
			case *actor.Latch:
				actor.Await(ctx, func(c context.Context) (string, error) {
					begun.Open()
					ctx.System().Executor().Wait(m)
					return "awaited", nil
				}, func(s string, _ error) { r.add(s); ctx.Reply(s) })
			default:
				r.add(m)
			}
		})
	}
}

func TestAwaitLetsMessagesWait(t *testing.T) {
	sys := newSystem(t)
	r, gate := newRecorder(), &actor.Latch{}
	pid, err := sys.Spawn("x", awaiter(r, &actor.Latch{}))
	require.NoError(t, err)
	watcher := newRecorder()
	spawn(t, sys, "watcher", func(ctx *actor.Context) {
		if _, start := ctx.Message().(string); start {
			ctx.Watch(pid)
			return
		}
		watcher.Receive(ctx)
	}).Tell("start")
	for _, m := range []any{1, gate, 2, 3, actor.PoisonPill{}, 4} {
		pid.Tell(m)
	}
	require.Equal(t, []any{"fresh", 1}, r.next(t, 2))
	gate.Open()
	require.IsType(t, actor.Terminated{}, watcher.next(t, 1)[0])
	require.Equal(t, []any{"fresh", 1, "awaited", 2, 3}, r.next(t, 3), "the pill waited, too")
}

func TestAwaitTwiceWaitsForBoth(t *testing.T) {
	sys := newSystem(t)
	r, first, second := newRecorder(), &actor.Latch{}, &actor.Latch{}
	pid, err := sys.Spawn("x", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if ctx.Message() != "both" {
				r.Receive(ctx)
				return
			}
			for _, g := range []*actor.Latch{first, second} {
				actor.Await(ctx, func(context.Context) (any, error) { sys.Executor().Wait(g); return nil, nil },
					func(any, error) { r.add("one") })
			}
		})
	})
	require.NoError(t, err)
	pid.Tell("both")
	pid.Tell("after")
	second.Open()
	require.Equal(t, []any{"one"}, r.next(t, 1))
	first.Open()
	require.Equal(t, []any{"one", "one", "after"}, r.next(t, 2))
}

func TestAwaitDoesNotHoldUpAStopOrARestart(t *testing.T) {
	sys := newSystem(t)
	r, gate, begun := newRecorder(), &actor.Latch{}, &actor.Latch{}
	pair := spawn(t, sys, "pair", func(ctx *actor.Context) {
		if ctx.Message() == "fail" {
			ctx.Child("b").Tell(errors.New("b fails"))
			return
		}
		group := ctx.Group(actor.Supervise{AllForOne: true})
		for _, name := range []string{"a", "b"} {
			_, err := group.Spawn(name, awaiter(r, begun))
			require.NoError(t, err)
		}
		ctx.Child("a").Tell(gate)
		ctx.Child("a").Tell("later")
	})
	pair.Tell("start")
	sys.Executor().Wait(begun) // the first a must be waiting before b fails
	pair.Tell("fail")
	require.ElementsMatch(t, []any{"fresh", "fresh", "fresh", "fresh", "later"}, r.next(t, 5), "the fresh a takes messages")
	watcher := newRecorder()
	spawn(t, sys, "watcher", func(ctx *actor.Context) {
		if _, start := ctx.Message().(string); start {
			ctx.Watch(pair)
			ctx.Stop(pair)
			return
		}
		watcher.Receive(ctx)
	}).Tell("start")
	require.IsType(t, actor.Terminated{}, watcher.next(t, 1)[0])
	gate.Open() // only now does the work of the first a end
	require.NoError(t, sys.Stop(context.Background()))
	require.NotContains(t, r.next(t, 0), "awaited")
}

func TestAwaitCallDeliversOneResultBeforeTheNextMessage(t *testing.T) {
	sys := newSystem(t)
	r := newRecorder()
	begun := make(chan func(string, error), 1)
	pid := spawn(t, sys, "x", func(ctx *actor.Context) {
		var start func(context.Context, func(string, error))
		switch ctx.Message() {
		case "later":
			start = func(_ context.Context, done func(string, error)) { begun <- done }
		case "at once":
			start = func(_ context.Context, done func(string, error)) { done("now", nil) }
		case "panic":
			start = func(context.Context, func(string, error)) { panic("no store") }
		default:
			r.Receive(ctx)
			return
		}
		actor.AwaitCall(ctx, start, func(s string, err error) {
			if _, ok := errors.AsType[*actor.PanicError](err); ok {
				s = "panicked"
			}
			r.add(s)
		})
	})
	for _, m := range []any{"later", 1, "at once", 2, "panic", 3} {
		pid.Tell(m)
	}
	done := <-begun
	done("done", nil)
	done("again", nil)
	require.Equal(t, []any{"done", 1, "now", 2, "panicked", 3}, r.next(t, 6))
}

// The context of the work ends with the actor, and a late result is ignored.
func TestStoppingAnActorCancelsItsAwaitCall(t *testing.T) {
	sys := newSystem(t)
	r := newRecorder()
	work := make(chan context.Context, 1)
	var done func(any, error)
	pid := spawn(t, sys, "x", func(ctx *actor.Context) {
		actor.AwaitCall(ctx, func(c context.Context, d func(any, error)) { done = d; work <- c }, func(any, error) { r.add("late") })
	})
	pid.Tell("start")
	c := <-work
	require.NoError(t, c.Err())
	sys.Stop(context.Background())
	<-c.Done()
	done(nil, nil)
	require.Empty(t, r.next(t, 0))
}
