package ticks_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// onRequest returns programs that call start once, just before the move.
func onRequest(start func(*subject, *actor.Context)) func() program {
	return func() program {
		return func(s *subject, ctx *actor.Context, msg any) {
			if msg == (request{}) {
				start(s, ctx)
			}
		}
	}
}

// caller starts a call that outlasts every move.
type caller func(ctx *actor.Context, then func(struct{}, error))

var errDriver = errors.New("the driver's own error for a cancellation")

func untilDone(ctx context.Context) (struct{}, error) {
	<-ctx.Done()
	return struct{}{}, errDriver
}

// callers has every way to make a call.
var callers = map[string]caller{
	"Go":    func(ctx *actor.Context, then func(struct{}, error)) { actor.Go(ctx, untilDone, then) },
	"Await": func(ctx *actor.Context, then func(struct{}, error)) { actor.Await(ctx, untilDone, then) },
	"GoWith": func(ctx *actor.Context, then func(struct{}, error)) {
		actor.GoWith(ctx, actor.WorkOptions{}, untilDone, then)
	},
	"AwaitCall that ignores its context": func(ctx *actor.Context, then func(struct{}, error)) {
		actor.AwaitCall(ctx, func(context.Context, func(struct{}, error)) {}, then)
	},
	"AskAsThen": func(ctx *actor.Context, then func(struct{}, error)) {
		silent, _ := ctx.Spawn("", func() actor.Actor { return actor.Func(func(*actor.Context) {}) })
		actor.AskAsThen(ctx.WithAskTimeout(time.Hour), silent, any("question"), then)
	},
}

// withEachCaller returns a program for each way to make a call.
func withEachCaller(start func(*subject, *actor.Context, caller)) map[string]func() program {
	programs := map[string]func() program{}
	for title, call := range callers {
		programs[title] = onRequest(func(s *subject, ctx *actor.Context) { start(s, ctx, call) })
	}
	return programs
}

// chains starts count calls. After each error, it starts another one if goesOn allows that. attempts
// is the number of calls in the chain so far.
func chains(count int, goesOn func(attempts int) bool) map[string]func() program {
	return withEachCaller(func(s *subject, ctx *actor.Context, call caller) {
		var attempt func(number int)
		attempt = func(number int) {
			call(ctx, s.callback(func(error) {
				if goesOn(number) {
					attempt(number + 1)
				}
			}))
		}
		for range count {
			attempt(1)
		}
	})
}

func TestEveryKindOfOpenCallEndsWithErrMoved(t *testing.T) {
	leave(t, chains(3, func(int) bool { return false }), func(t *testing.T, got moved) {
		requireWarm(t, got)
		require.Equal(t, books{Started: true, Answered: 3, Cut: 3}, got.books)
	})
}

func TestLimitedRetriesComeToAnEndBeforeTheStateMoves(t *testing.T) {
	leave(t, chains(3, func(attempts int) bool { return attempts < 10 }), func(t *testing.T, got moved) {
		requireWarm(t, got)
		require.Equal(t, 30, got.Cut)
	})
}

func TestCallbacksThatAlwaysStartACallSeeNineFurtherErrors(t *testing.T) {
	leave(t, chains(20, func(int) bool { return true }), func(t *testing.T, got moved) {
		require.Equal(t, books{Started: true, Open: 20, Answered: 29, Cut: 29}, got.books)
		require.Equal(t, 1, got.dropped)
	})
}

func TestACallThatStartsAfterErrMovedIsNotBegun(t *testing.T) {
	leave(t, withEachCaller(func(s *subject, ctx *actor.Context, call caller) {
		call(ctx, s.callback(func(error) {
			actor.AwaitCall(ctx, func(context.Context, func(struct{}, error)) { s.Flushed = true }, s.callback(func(error) {}))
		}))
	}), func(t *testing.T, got moved) { require.Equal(t, books{Started: true, Answered: 2, Cut: 2}, got.books) })
}

func TestCancelledWorkMayStillSucceed(t *testing.T) {
	leave(t, map[string]func() program{"after 200 ms": onRequest(func(s *subject, ctx *actor.Context) {
		actor.Go(ctx, func(ctx context.Context) (struct{}, error) {
			<-ctx.Done()
			time.Sleep(200 * ms)
			return struct{}{}, nil
		}, s.callback(func(err error) { s.Flushed = err == nil }))
	})}, func(t *testing.T, got moved) {
		requireFinished(t, got)
		require.True(t, got.Flushed)
	})
}

// A cache that writes through relies on this: it doesn't know whether its write has been stored.
func TestAStateDoesntMoveIfACallbackFailsTheActor(t *testing.T) {
	leave(t, withEachCaller(func(s *subject, ctx *actor.Context, call caller) {
		call(ctx, s.callback(ctx.Fail))
		call(ctx, s.callback(func(error) {}))
	}), func(t *testing.T, got moved) { require.Zero(t, got.books) })
}

// The failure doesn't reach the singleton's manager, because the supervisor only orders a restart.
func TestAStateDoesntMoveIfACallbackFailsASingletonThatRestartsInPlace(t *testing.T) {
	s := &stage{kind: asSingleton, options: []actor.SpawnOption{actor.Supervise{}}, newProgram: onRequest(func(s *subject, ctx *actor.Context) {
		callers["Go"](ctx, s.callback(ctx.Fail))
		callers["AwaitCall that ignores its context"](ctx, s.callback(func(error) {}))
	})}
	onStage(t, s, func(t *testing.T, first, second *host) {
		first.subject(0).Tell(request{})
		s.Stop(first.Cluster)
		require.Zero(t, second.booksOf(0))
	})
}

// slowToStop is a child that delays its parent's stop by two seconds.
type slowToStop struct{}

func (slowToStop) Receive(*actor.Context)  {}
func (slowToStop) PostStop(*actor.Context) { time.Sleep(2 * time.Second) }

func TestAStateDoesntMoveIfItsActorHasDroppedACallbackJustBeforeTheMove(t *testing.T) {
	leave(t, map[string]func() program{"it stops itself": onRequest(func(s *subject, ctx *actor.Context) {
		_, _ = ctx.Spawn("", func() actor.Actor { return slowToStop{} })
		s.call(ctx, untilCancelled)
		ctx.Stop(ctx.Self())
	})}, func(t *testing.T, got moved) { require.Zero(t, got.books) })
}

func TestTheErrMovedOfAnotherActorDoesntLookLikeOnesOwn(t *testing.T) {
	leave(t, map[string]func() program{"as an answer": onRequest(func(s *subject, ctx *actor.Context) {
		moving, _ := ctx.Spawn("", func() actor.Actor {
			return actor.Func(func(ctx *actor.Context) {
				ctx.Reply(actor.Failure{Err: fmt.Errorf("%w: %w", errDriver, actor.ErrMoved)})
			})
		})
		actor.AskAsThen(ctx, moving, any("question"), s.callback(func(err error) { s.Flushed = errors.Is(err, errDriver) }))
	})}, func(t *testing.T, got moved) {
		requireFinished(t, got)
		require.True(t, got.Flushed, "the rest of the error is kept")
	})
}

func TestWarningsAboutDroppedCallbacksAreLimited(t *testing.T) {
	s := &stage{kind: asEntity, newProgram: chains(1, func(int) bool { return true })["Go"]}
	onStage(t, s, func(t *testing.T, first, _ *host) {
		for number := range 50 {
			first.subject(number).Tell(request{})
		}
		time.Sleep(time.Second)
		s.Stop(first.Cluster)
		require.Equal(t, 10, s.droppedCallbacks())
	})
}
