package actor_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

// warmDrainee is a drainee with a warm state, which it passes on while moves is set.
type warmDrainee struct {
	drainee
	moves *atomic.Bool
}

func (d warmDrainee) PassesState() bool { return d.moves.Load() }

func spawnWarm(t *testing.T) (actor.PID, warmDrainee) {
	d := warmDrainee{moves: &atomic.Bool{}, drainee: drainee{
		end:   make(chan lifecycle.End[actor.PID], 1),
		start: func(ctx *actor.Context) { access.Turn(ctx).Hosted().MarkWarm() },
	}}
	pid, err := configured(t, actor.Config{}).Spawn("warm", func() actor.Actor { return d })
	require.NoError(t, err)
	return pid, d
}

// callFor starts work that takes d, unless it is cancelled.
func callFor(ctx *actor.Context, d time.Duration, then func(error)) {
	actor.Go(ctx, func(ctx context.Context) (any, error) {
		select {
		case <-time.After(d):
			return nil, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}, func(_ any, err error) { then(err) })
}

func stopItself(ctx *actor.Context) { ctx.Stop(ctx.Self()) }

func TestOpenCallsEndWithErrMovedOnlyInAMove(t *testing.T) {
	for _, moves := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			pid, d := spawnWarm(t)
			d.moves.Store(moves)
			var got error
			pid.Tell(func(ctx *actor.Context) { callFor(ctx, time.Hour, func(err error) { got = err }) })
			pid.Tell(stopItself)
			require.Equal(t, !moves, (<-d.end).CancelledWork)
			require.Equal(t, moves, errors.Is(got, actor.ErrMoved))
		})
	}
}

// A daemon's worker has these two rules in turn if its host leaves late in a rebalance.
func TestAChainThatAMoveHasIgnoredStillEndsWithErrMoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pid, d := spawnWarm(t)
		d.moves.Store(true)
		setRule := func(rule lifecycle.TimerRule) {
			pid.Tell(func(ctx *actor.Context) { access.Turn(ctx).Hosted().SetTimerRule(lifecycle.Drain{Marker: true}, rule) })
		}
		var last error
		var chain func(*actor.Context)
		chain = func(ctx *actor.Context) {
			callFor(ctx, time.Second, func(err error) {
				last = err
				if err == nil {
					chain(ctx)
				}
			})
		}
		setRule(lifecycle.IgnoreTimerWork)
		pid.Tell(func(ctx *actor.Context) { ctx.After(0, chain) })
		time.Sleep(1500 * time.Millisecond)
		setRule(lifecycle.LimitTimerWork)
		time.Sleep(time.Second)
		pid.Tell(stopItself)
		<-d.end
		require.ErrorIs(t, last, actor.ErrMoved)
	})
}

func TestARestartDoesntCallOffTheStopOfAMovingActor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pid, d := spawnWarm(t) // the default supervision restarts it
		d.moves.Store(true)
		pid.Tell(func(ctx *actor.Context) {
			callFor(ctx, time.Hour, ctx.Fail)
			// This call keeps the actor from stopping before its supervisor has decided.
			actor.AwaitCall(ctx, func(context.Context, func(any, error)) {}, func(any, error) {})
			stopItself(ctx)
		})
		require.ErrorIs(t, (<-d.end).Failure, actor.ErrMoved)
	})
}
