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

func TestAContextWithAnAskTimeoutServesAsksThatDontBlock(t *testing.T) {
	for title, c := range map[string]struct {
		outer   time.Duration // the timeout of the request that is being handled; 0 for a tell
		prepare func(*actor.Context) *actor.Context
		want    time.Duration
	}{
		"a tell":              {0, func(ctx *actor.Context) *actor.Context { return ctx.WithAskTimeout(time.Minute) }, time.Minute},
		"a later deadline":    {time.Hour, func(ctx *actor.Context) *actor.Context { return ctx.WithAskTimeout(time.Minute) }, time.Minute},
		"an earlier deadline": {time.Second, func(ctx *actor.Context) *actor.Context { return ctx.WithAskTimeout(time.Minute) }, time.Second},
		"the last timeout wins": {0, func(ctx *actor.Context) *actor.Context {
			return ctx.WithAskTimeout(time.Second).WithAskTimeout(time.Hour)
		}, time.Hour},
		"the original is intact": {0, func(ctx *actor.Context) *actor.Context { ctx.WithAskTimeout(time.Hour); return ctx }, 5 * time.Second},
		"Detach removes the deadline of both": {time.Second, func(ctx *actor.Context) *actor.Context {
			limited := ctx.WithAskTimeout(time.Minute)
			limited.Detach()
			_, hasDeadline := ctx.Deadline()
			assert.False(t, hasDeadline)
			return limited
		}, time.Minute},
	} {
		t.Run(title, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				sys, left := configured(t, actor.Config{}), make(chan time.Duration, 1)
				clock := spawn(t, sys, "clock", func(ctx *actor.Context) {
					deadline, _ := ctx.Deadline()
					ctx.Reply(time.Until(deadline))
				})
				front := spawn(t, sys, "front", func(ctx *actor.Context) {
					limited := c.prepare(ctx)
					actor.AskAsThen(limited, clock, "?", func(d time.Duration, _ error) {
						left <- d
						if c.outer > 0 {
							limited.Reply(true)
						}
					})
				})
				if c.outer == 0 {
					front.Tell("go")
				} else {
					_, err := actor.AskAs[bool](actor.WithAskTimeout(context.Background(), c.outer), front, "go")
					require.NoError(t, err)
				}
				require.Equal(t, c.want, <-left)
			})
		})
	}
}
