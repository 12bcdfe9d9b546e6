package actor_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// Asks that wait for the system's timeout share one timer. Each still times out at its
// own deadline, whether or not others are answered in the meantime.
func TestEveryAskHasItsOwnDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := newSystem(t)
		answers := spawn(t, sys, "", func(ctx *actor.Context) {
			if ctx.Message().(int)%3 == 0 {
				ctx.Reply(ctx.Message())
			}
		})
		var all sync.WaitGroup
		for i := range 100 {
			all.Go(func() {
				time.Sleep(time.Duration(i) * 77 * time.Millisecond)
				begun := time.Now()
				got, err := actor.AskAs[int](context.Background(), answers, any(i))
				if i%3 == 0 {
					require.NoError(t, err)
					require.Equal(t, i, got)
					require.Zero(t, time.Since(begun))
					return
				}
				require.ErrorIs(t, err, actor.ErrTimeout)
				require.ErrorIs(t, err, context.DeadlineExceeded)
				require.Equal(t, 5*time.Second, time.Since(begun))
			})
		}
		all.Wait()
		time.Sleep(time.Minute) // the timer finds no pending ask
		_, err := actor.AskAs[int](context.Background(), answers, any(1))
		require.ErrorIs(t, err, actor.ErrTimeout)
	})
}

// When the shared timer fires, it moves the open asks from one list to another. Each ask must still
// be answered, time out, or fail with the system, whichever list it is in by then.
func TestAsksEndCorrectlyWhetherTheyBeganBeforeOrAfterAnotherTimedOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys, err := actor.NewSystem("test", actor.Config{Seed: 1}) // with a seed, all asks share one timer
		require.NoError(t, err)
		answerAfter := spawn(t, sys, "", func(ctx *actor.Context) {
			if delay, asker := ctx.Message().(time.Duration), ctx.Sender(); delay > 0 {
				time.AfterFunc(delay, func() { asker.Tell("answer") })
			}
		})
		const never = 0
		seconds := func(n int) time.Duration { return time.Duration(n) * time.Second }
		begun := time.Now()
		var all sync.WaitGroup
		for _, c := range []struct {
			start, timeout, delay, end int // in seconds
			want                       error
		}{
			{0, 2, never, 2, actor.ErrTimeout},
			{0, 9, 4, 4, nil},
			{1, 7, never, 8, actor.ErrTimeout},
			{1, 9, 5, 6, nil},
			{1, 60, never, 20, actor.ErrStopped},
			{3, 9, 2, 5, nil},
			{3, 4, never, 7, actor.ErrTimeout},
			{3, 8, never, 11, actor.ErrTimeout},
			{15, 60, never, 20, actor.ErrStopped},
		} {
			all.Go(func() {
				time.Sleep(seconds(c.start))
				_, err := actor.AskAs[string](actor.WithAskTimeout(t.Context(), seconds(c.timeout)), answerAfter, seconds(c.delay))
				assert.ErrorIs(t, err, c.want, "%+v", c)
				assert.Equal(t, seconds(c.end), time.Since(begun), "%+v", c)
			})
		}
		time.Sleep(seconds(20))
		require.EqualValues(t, 4, access.System(sys).Stats.Counts().AskTimeouts)
		require.NoError(t, sys.Stop(t.Context()))
		all.Wait()
	})
}

func TestAnAskThenAllocatesOnlyItsState(t *testing.T) {
	sys := newSystem(t)
	pong := spawn(t, sys, "", func(ctx *actor.Context) { ctx.Reply(ctx.Message()) })
	answered := make(chan error)
	then := func(_ struct{}, err error) { answered <- err }
	asker := spawn(t, sys, "", func(ctx *actor.Context) { actor.AskAsThen(ctx, pong, ctx.Message(), then) })
	require.LessOrEqual(t, testing.AllocsPerRun(1000, func() {
		asker.Tell(struct{}{})
		if err := <-answered; err != nil {
			t.Error(err)
		}
	}), 1.0)
}

func TestAskCostsFewAllocations(t *testing.T) {
	sys := newSystem(t)
	pong := spawn(t, sys, "", func(ctx *actor.Context) { ctx.Reply(ctx.Message()) })
	msg := any(struct{}{})
	require.LessOrEqual(t, testing.AllocsPerRun(1000, func() {
		_, _ = actor.AskAs[struct{}](context.Background(), pong, msg)
	}), 2.0)
}

func TestAskWithACancellableContextCostsNoMoreAllocations(t *testing.T) {
	sys := newSystem(t)
	pong := spawn(t, sys, "", func(ctx *actor.Context) { ctx.Reply(ctx.Message()) })
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	msg := any(struct{}{})
	require.LessOrEqual(t, testing.AllocsPerRun(1000, func() { _, _ = actor.AskAs[struct{}](ctx, pong, msg) }), 2.0)
}

// If the context is cancelled just as the answer arrives, the ask may have either outcome. It must
// leave nothing behind that could wake a later ask.
func TestACancelledAskDoesNotAffectTheNextOne(t *testing.T) {
	sys := newSystem(t)
	type request struct {
		n      int
		cancel func()
	}
	pong := spawn(t, sys, "", func(ctx *actor.Context) {
		m := ctx.Message().(request)
		m.cancel()
		ctx.Reply(m.n)
	})
	for i := range 500 {
		ctx, cancel := context.WithCancel(context.Background())
		if got, err := actor.AskAs[int](ctx, pong, request{i, cancel}); err != nil {
			require.ErrorIs(t, err, context.Canceled)
		} else {
			require.Equal(t, i, got)
		}
		got, err := actor.AskAs[int](t.Context(), pong, request{-i, func() {}})
		require.NoError(t, err)
		require.Equal(t, -i, got)
	}
}

// Children spawned without a name are found by their generated one, both before and after
// the first lookup builds the index.
func TestGeneratedNamesAreFound(t *testing.T) {
	sys := newSystem(t)
	nothing := func() actor.Actor { return actor.Func(func(*actor.Context) {}) }
	var refs []actor.PID
	for i := range 20 {
		name := ""
		if i%4 == 0 {
			name = fmt.Sprint("n", i)
		}
		pid, err := sys.Spawn(name, nothing)
		require.NoError(t, err)
		refs = append(refs, pid)
		if i < 10 {
			continue
		}
		for j, ref := range refs {
			found := sys.RefOf(actor.Location{System: ref.Location().System, UID: ref.Location().UID, Path: ref.Path(), ID: ref.Location().ID})
			require.Equal(t, j != 3 || i == 10, found == ref)
		}
		if i == 10 {
			require.NoError(t, actor.GracefulStop(t.Context(), refs[3]))
		}
	}
}
