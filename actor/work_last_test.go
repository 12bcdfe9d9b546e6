package actor_test

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/testkit"
)

// cleaner runs the functions that it is sent, and the function last in its PostStop.
type cleaner struct{ last func(*actor.Context) }

func (cleaner) Receive(ctx *actor.Context) {
	if f, ok := ctx.Message().(func(*actor.Context)); ok {
		f(ctx)
	}
}

func (c cleaner) PostStop(ctx *actor.Context) { c.last(ctx) }

// stopWith stops an actor whose PostStop is last, and returns the virtual time that this has taken.
// The caller must be in a synctest bubble.
func stopWith(t *testing.T, last func(*actor.Context)) (time.Duration, *testkit.Logs) {
	logs := testkit.NewLogs(t)
	sys := testkit.New(t, actor.Config{Logger: logs.Logger()})
	pid, begun := testkit.Must(sys.Spawn("", func() actor.Actor { return cleaner{last} })), time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	require.NoError(t, actor.GracefulStop(ctx, pid))
	return time.Since(begun), logs
}

// lasting returns work that takes d, unless it is cancelled.
func lasting(d time.Duration) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		select {
		case <-time.After(d):
			return "saved", nil
		case <-ctx.Done():
			return "", errors.New("a library's own error")
		}
	}
}

var (
	cancelledAwait = testkit.LogPattern{Level: zerolog.WarnLevel, Message: "the work of actor.Await is cancelled"}
	cancelledWork  = testkit.LogPattern{Level: zerolog.WarnLevel, Message: "is cancelled when the hook returns"}
)

func TestAwaitInPostStopRunsItsCallbackBeforeItReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var steps []any
		note := func(result string, err error) { steps = append(steps, result, err) }
		_, logs := stopWith(t, func(ctx *actor.Context) {
			actor.Await(ctx, lasting(2*time.Second), func(result string, err error) {
				note(result, err)
				actor.AwaitCall(ctx, func(_ context.Context, done func(string, error)) {
					time.AfterFunc(2*time.Second, func() { done("nested", nil) })
				}, note)
			})
			note("returned", nil)
		})
		require.Equal(t, []any{"saved", nil, "nested", nil, "returned", nil}, steps)
		require.Zero(t, logs.Count(cancelledAwait)+logs.Count(cancelledWork))
	})
}

func TestAllAwaitsOfOnePostStopShareFiveSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var errs []error
		took, logs := stopWith(t, func(ctx *actor.Context) {
			for range 4 {
				actor.Await(ctx, lasting(3*time.Second), func(_ string, err error) { errs = append(errs, err) })
			}
		})
		require.Equal(t, 5*time.Second, took)
		require.Len(t, errs, 2, "the calls after the limit don't begin")
		require.NoError(t, errs[0])
		require.ErrorIs(t, errs[1], actor.ErrTimeout)
		require.NotZero(t, logs.Count(cancelledAwait))
	})
}

func TestWorkThatIgnoresItsContextDoesNotHoldUpPostStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failure error
		release := make(chan struct{})
		defer close(release)
		took, _ := stopWith(t, func(ctx *actor.Context) {
			actor.Await(ctx, func(context.Context) (any, error) { <-release; return nil, nil }, func(_ any, err error) { failure = err })
		})
		require.Equal(t, 5*time.Second, took)
		require.ErrorIs(t, failure, actor.ErrTimeout)
	})
}

func TestPostStopCanAwaitInALongLoopButNotRetryForEver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var looped, retried int
		refuse := func(context.Context) (any, error) { return nil, errors.New("refused") }
		_, logs := stopWith(t, func(ctx *actor.Context) {
			for range 1500 {
				actor.Await(ctx, refuse, func(any, error) { looped++ })
			}
			var retry func(any, error)
			retry = func(any, error) {
				retried++
				if retried < 2000 {
					actor.Await(ctx, refuse, retry)
				}
			}
			actor.Await(ctx, refuse, retry)
		})
		require.Equal(t, []int{1500, 1000}, []int{looped, retried})
		require.Equal(t, 1, logs.Count(cancelledAwait))
	})
}

func TestTheCallbackInPostStopLearnsThatItsWorkHasEndedAbruptly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var errs []error
		note := func(_ any, err error) { errs = append(errs, err) }
		stopWith(t, func(ctx *actor.Context) {
			actor.Await(ctx, func(context.Context) (any, error) { panic("no store") }, note)
			actor.AwaitCall(ctx, func(context.Context, func(any, error)) { panic("no store") }, note)
			actor.Await(ctx, func(context.Context) (any, error) { runtime.Goexit(); return nil, nil }, note)
		})
		require.Len(t, errs, 3)
		require.ErrorAs(t, errs[0], new(*actor.PanicError))
		require.ErrorAs(t, errs[1], new(*actor.PanicError))
		require.ErrorContains(t, errs[2], "Goexit")
	})
}

func TestOtherWorkOfPostStopIsCancelledAndLogged(t *testing.T) {
	for name, start := range map[string]func(*actor.Context, func(string, error)){
		"Go": func(ctx *actor.Context, then func(string, error)) { actor.Go(ctx, lasting(time.Hour), then) },
		"GoWith": func(ctx *actor.Context, then func(string, error)) {
			actor.GoWith(ctx, actor.WorkOptions{}, lasting(time.Hour), then)
		},
		"AskThen": func(ctx *actor.Context, then func(string, error)) {
			actor.AskAsThen(ctx, ctx.Self(), any("anybody there?"), then)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				took, logs := stopWith(t, func(ctx *actor.Context) { start(ctx, func(string, error) { t.Error("the callback has run") }) })
				require.Zero(t, took)
				require.Equal(t, 1, logs.Count(cancelledWork))
			})
		})
	}
}

func TestEachRestartMayAwaitInPostStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, steps := testkit.New(t), make(chan string, 10)
		await := func(ctx *actor.Context) {
			actor.Await(ctx, lasting(4*time.Second), func(result string, _ error) { steps <- result })
			steps <- "returned"
		}
		pid := testkit.Must(sys.Spawn("", func() actor.Actor { return cleaner{await} }))
		for range 2 {
			pid.Tell(func(ctx *actor.Context) { ctx.Fail(errors.New("broken")) })
			require.Equal(t, []string{"saved", "returned"}, []string{<-steps, <-steps})
		}
		pid.Tell(await)
		require.Equal(t, []string{"returned", "saved"}, []string{<-steps, <-steps}, "a handler of the new instance doesn't block")
		pid.Tell(actor.PoisonPill{})
		require.Equal(t, "saved", <-steps)
	})
}
