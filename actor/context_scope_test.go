package actor_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

// runner spawns an actor that calls the functions that it receives.
func runner(t *testing.T, s actor.Spawner, opts ...actor.SpawnOption) actor.PID {
	return spawn(t, s, "", func(ctx *actor.Context) { ctx.Message().(func(*actor.Context))(ctx) }, opts...)
}

// askToRun makes a runner call f for an ask with the timeout, and answer.
func askToRun(t *testing.T, to actor.PID, timeout time.Duration, f func(*actor.Context)) {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	_, _ = actor.AskAs[bool](ctx, to, func(ctx *actor.Context) { f(ctx); ctx.Reply(true) })
	synctest.Wait()
}

func requireEnds(t *testing.T, ctx context.Context, at time.Time, with error) {
	t.Helper()
	<-ctx.Done()
	require.True(t, at.Equal(time.Now()), "it ends %v late", time.Since(at))
	require.Equal(t, with, ctx.Err())
	require.Equal(t, with, context.Cause(ctx))
}

func TestATimeoutDerivedFromARequestEndsWithTheAsker(t *testing.T) {
	passOn := actor.Intercept(func(_ *actor.Context, msg any, next func(any)) { next(msg) })
	for title, option := range map[string]actor.SpawnOption{"plain": actor.Bounded(0), "intercepted": passOn} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				begun, ended := time.Now(), make(chan error, 1)
				askToRun(t, runner(t, newSystem(t), option), time.Second, func(ctx *actor.Context) {
					call, cancel := context.WithTimeout(ctx, time.Minute)
					defer cancel()
					<-call.Done()
					ended <- call.Err()
				})
				require.Equal(t, context.DeadlineExceeded, <-ended)
				require.Equal(t, time.Second, time.Since(begun))
			})
		})
	}
}

func TestContextsKeepTheirMeaningAfterTheTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, begun := newSystem(t), time.Now()
		pid := runner(t, sys)
		type key struct{}
		var told, first, valued, second, third context.Context
		var cancel context.CancelFunc
		pid.Tell(func(ctx *actor.Context) { told = ctx })
		askToRun(t, pid, time.Second, func(ctx *actor.Context) {
			first, cancel = context.WithCancel(ctx)
			valued = context.WithValue(ctx, key{}, 1)
		})
		defer cancel()
		askToRun(t, pid, time.Minute, func(ctx *actor.Context) { second = ctx })
		askToRun(t, pid, time.Hour, func(ctx *actor.Context) { third = ctx })
		pid.Tell(func(*actor.Context) { panic("a restart ends no context") })

		deadline, _ := first.Deadline()
		require.Equal(t, begun.Add(time.Second), deadline)
		_, limited := told.Deadline()
		require.False(t, limited)
		require.NoError(t, first.Err())
		requireEnds(t, first, deadline, context.DeadlineExceeded)
		requireEnds(t, valued, deadline, context.DeadlineExceeded)
		require.NoError(t, second.Err())
		time.Sleep(time.Minute) // nobody has called Done
		require.Equal(t, context.DeadlineExceeded, second.Err())
		requireEnds(t, second, time.Now(), context.DeadlineExceeded)

		require.NoError(t, told.Err())
		time.AfterFunc(time.Second, func() { sys.StopActor(pid) })
		stop := time.Now().Add(time.Second)
		requireEnds(t, third, stop, context.Canceled)
		requireEnds(t, told, stop, context.Canceled)
		time.Sleep(2 * time.Hour)
		require.Equal(t, context.Canceled, third.Err(), "the first error stays")
		require.Equal(t, context.DeadlineExceeded, second.Err())
	})
}

func TestEachHandlerOfAForwardedRequestHasItsOwnContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, begun := newSystem(t), time.Now()
		var front, back *actor.Context
		last := spawn(t, sys, "", func(ctx *actor.Context) { back = ctx })
		first := runner(t, sys)
		askToRun(t, first, time.Second, func(ctx *actor.Context) { front = ctx; ctx.Forward(last) })
		require.Equal(t, last, back.Self())
		require.NoError(t, actor.GracefulStop(t.Context(), first))
		requireEnds(t, front, begun, context.Canceled)
		requireEnds(t, back, begun.Add(time.Second), context.DeadlineExceeded)
	})
}

func TestDetachSparesOnlyLaterContexts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		var before, after context.Context
		var cancelBefore, cancelAfter context.CancelFunc
		askToRun(t, runner(t, newSystem(t)), time.Second, func(ctx *actor.Context) {
			before, cancelBefore = context.WithTimeout(ctx, time.Minute)
			ctx.Detach()
			after, cancelAfter = context.WithTimeout(ctx, time.Minute)
		})
		defer cancelBefore()
		defer cancelAfter()
		requireEnds(t, before, begun.Add(time.Second), context.DeadlineExceeded)
		requireEnds(t, after, begun.Add(time.Minute), context.DeadlineExceeded)
	})
}

func TestWaitInATurnEndsAtTheAskersDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan error, 1)
		askToRun(t, runner(t, newSystem(t)), time.Second, func(ctx *actor.Context) { ended <- ctx.System().Wait(ctx, &actor.Latch{}) })
		require.ErrorIs(t, <-ended, actor.ErrTimeout)
	})
}

func TestTheContextOfAStopTaskHasItsDeadlineAndCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, begun := newSystem(t), time.Now()
		got := make(chan context.Context, 1)
		require.NoError(t, sys.OnStop(actor.PhaseServiceStop, "slow", func(ctx context.Context) error { <-ctx.Done(); got <- ctx; return nil }))
		require.NoError(t, sys.Stop(t.Context()))
		ctx := <-got
		deadline, _ := ctx.Deadline()
		require.Equal(t, begun.Add(sys.PhaseTimeout(actor.PhaseServiceStop)), deadline)
		require.Equal(t, context.DeadlineExceeded, ctx.Err())
		require.ErrorContains(t, context.Cause(ctx), "phase service-stop")
	})
}

func TestAsksEndWithTheirSystem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, begun := newSystem(t), time.Now()
		silent := spawn(t, sys, "", func(*actor.Context) {})
		long, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		errs := make(chan error, 3)
		for _, ctx := range []context.Context{context.Background(), long} {
			go func() { _, err := actor.AskAs[int](ctx, silent, 1); errs <- err }()
		}
		sys.Promise(time.Hour, func(_ any, err error) { errs <- err })
		synctest.Wait()
		require.NoError(t, sys.Stop(t.Context()))
		for range 3 {
			require.ErrorIs(t, <-errs, actor.ErrStopped)
		}
		require.Less(t, time.Since(begun), time.Second)
	})
}

func TestAnAskNamesTheFailureOfAnActorThatBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pid := runner(t, newSystem(t), actor.Supervise{Backoff: actor.Backoff{Min: time.Minute}})
		away := errors.New("the database is away")
		pid.Tell(func(ctx *actor.Context) { ctx.Fail(away) })
		cancelled, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		_, err := actor.AskAs[int](cancelled, pid, func(*actor.Context) {})
		require.ErrorIs(t, err, context.Canceled)
		require.ErrorContains(t, err, away.Error())
		_, err = actor.AskAs[int](t.Context(), pid, func(*actor.Context) {})
		require.ErrorIs(t, err, actor.ErrTimeout)
		require.ErrorContains(t, err, away.Error())
		time.Sleep(2 * time.Minute)
		_, err = actor.AskAs[int](t.Context(), pid, func(*actor.Context) {})
		require.NotContains(t, err.Error(), away.Error())
	})
}

func TestZeroValuesCanBePrinted(t *testing.T) {
	require.Equal(t, actor.PID{}.String(), actor.Selection{}.String())
	require.Equal(t, "start: <nil>", new(actor.StartError).Error())
}
