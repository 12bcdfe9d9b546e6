package actor_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

func TestEachAskEndsAtItsOwnTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := configured(t, actor.Config{AskTimeout: time.Second})
		silent := spawn(t, sys, "silent", func(*actor.Context) {})
		var asks sync.WaitGroup
		for i := range 200 {
			timeout := time.Duration(1+i*37%101) * 100 * time.Millisecond
			asks.Go(func() {
				began := time.Now()
				_, err := actor.AskAs[int](actor.WithAskTimeout(context.Background(), timeout), silent, i)
				assert.ErrorIs(t, err, actor.ErrTimeout)
				assert.Equal(t, timeout, time.Since(began))
			})
			time.Sleep(10 * time.Millisecond)
		}
		asks.Wait()
	})
}

func TestAnAskTimeoutKeepsWhatItsParentHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent := spawn(t, configured(t, actor.Config{}), "silent", func(*actor.Context) {})
		takes := func(ctx context.Context, want error) time.Duration {
			began := time.Now()
			_, err := actor.AskAs[int](ctx, silent, "?")
			require.ErrorIs(t, err, want)
			return time.Since(began)
		}
		parent, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		ctx := actor.WithAskTimeout(parent, 2*time.Second)
		require.Equal(t, 2*time.Second, takes(ctx, actor.ErrTimeout))
		require.Equal(t, time.Second, takes(ctx, actor.ErrTimeout), "the parent's deadline comes first")

		derived, cancel := context.WithCancel(actor.WithAskTimeout(context.Background(), time.Minute))
		time.AfterFunc(90*time.Second, cancel)
		require.Equal(t, time.Minute, takes(derived, actor.ErrTimeout))
		require.Equal(t, 30*time.Second, takes(derived, context.Canceled))
		require.Zero(t, takes(actor.WithAskTimeout(context.Background(), 0), actor.ErrTimeout))
	})
}

func TestAnAskTimeoutInATurnReachesTheReceiverAndFindsCycles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := configured(t, actor.Config{})
		clock := spawn(t, sys, "clock", func(ctx *actor.Context) {
			deadline, _ := ctx.Deadline()
			ctx.Reply(time.Until(deadline))
		})
		front := spawn(t, sys, "front", func(ctx *actor.Context) {
			limited := actor.WithAskTimeout(ctx, 2*time.Second)
			_, err := actor.AskAs[int](limited, ctx.Self(), "?")
			assert.ErrorIs(t, err, actor.ErrCallCycle)
			left, _ := actor.AskAs[time.Duration](limited, clock, "?")
			ctx.Reply(left)
		})
		for outer, want := range map[time.Duration]time.Duration{time.Minute: 2 * time.Second, time.Second: time.Second} {
			left, err := actor.AskAs[time.Duration](actor.WithAskTimeout(context.Background(), outer), front, "?")
			require.NoError(t, err)
			require.Equal(t, want, left)
		}
	})
}
