package ticks_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/testing/clustertest"
	"github.com/troupe-go/troupe/sharding"
)

// requireTicking checks for a while that no tick is missing. period is that of the subject's timer.
func (s *stage) requireTicking(period, during time.Duration) {
	for end := time.Now().Add(during); time.Now().Before(end); time.Sleep(period) {
		require.LessOrEqual(s.t, time.Since(s.observed().lastTick), period)
	}
}

func TestAnEntityWithOverlappingCallsLingersWithoutAPause(t *testing.T) {
	s := &stage{kind: asEntity, newProgram: overlappingCalls}
	onStage(t, s, func(t *testing.T, first, second *host) {
		require.NoError(t, first.entities.Move(t.Context(), 0, second.Self()))
		s.requireTicking(40*ms, 20*time.Second)
		require.Zero(t, s.observed().stopped)
	})
}

func TestLingerTimeoutMovesThatEntityWithAllItsCallbacks(t *testing.T) {
	s := &stage{kind: asEntity, newProgram: overlappingCalls, linger: 8 * time.Second}
	onStage(t, s, func(t *testing.T, first, second *host) {
		require.NoError(t, first.entities.Move(t.Context(), 0, second.Self()))
		s.requireTicking(40*ms, 7*time.Second)
		s.Until("the entity has moved", 3*time.Second, func() bool { return !s.observed().stopped.IsZero() })
		requireWarm(t, moved{books: second.booksOf(0), coldStarts: s.coldStarts()})
	})
}

// A whole shard stays on its host if its entities don't stop in time for a move that isn't urgent.
func TestHeldTicksReturnWhenTheMoveIsCalledOff(t *testing.T) {
	s := &stage{kind: inWhole, newProgram: startsAndSweeps}
	onStage(t, s, func(t *testing.T, first, second *host) {
		for range 2 { // the timer is held back again in the second move
			_ = first.entities.Move(t.Context(), 0, second.Self()) // whether it reports the failure doesn't matter here
			s.Until("the ticks are held", 5*time.Second, func() bool { return time.Since(s.observed().lastTick) > 600*ms })
			s.Until("the ticks return", 10*time.Second, func() bool { return time.Since(s.observed().lastTick) < 300*ms })
			s.requireTicking(300*ms, time.Second)
			require.Zero(t, s.observed().stopped)
		}
	})
}

// Passivate ends the entity for good, so no state moves, and its ticks needn't be held any longer.
func TestHeldTicksReturnWhenTheEntityPassivatesItself(t *testing.T) {
	s := &stage{kind: asEntity, newProgram: func() program {
		sweeps := startsAndSweeps()
		return func(s *subject, ctx *actor.Context, msg any) {
			switch msg.(type) {
			case request:
				ctx.After(2*time.Second, otherTick{})
			case otherTick:
				sharding.Passivate(ctx)
			}
			sweeps(s, ctx, msg)
		}
	}}
	onStage(t, s, func(t *testing.T, first, second *host) {
		first.subject(0).Tell(request{})
		began := time.Now()
		s.Stop(first.Cluster)
		require.Less(t, s.observed().stopped.Sub(began), 4*time.Second)
		require.Zero(t, second.booksOf(0))
		require.Zero(t, s.coldStarts())
	})
}

// rebalanceWorkers starts two workers on one node, and lets a second node take over one of them. It
// returns the states of both workers afterwards.
func rebalanceWorkers(t *testing.T, newProgram func() program, within time.Duration, check func(t *testing.T, s *stage, states []books)) {
	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
		s := &stage{World: w, t: t, kind: asWorker, newProgram: newProgram, workers: 2}
		first := s.add("a:1")
		first.subject(0).Tell(start{})
		first.subject(1).Tell(start{})
		time.Sleep(2 * time.Second)
		s.add("b:1")
		s.Until("a worker has moved", within, func() bool { return !s.observed().stopped.IsZero() })
		check(t, s, []books{first.booksOf(0), first.booksOf(1)})
	})
}

func TestAWorkerWithOverlappingCallsIsRebalancedWithAllItsCallbacks(t *testing.T) {
	rebalanceWorkers(t, overlappingCalls, 15*time.Second, func(t *testing.T, s *stage, states []books) {
		require.True(t, states[0].Started && states[1].Started, "a worker has started cold")
		require.Zero(t, min(states[0].Open, states[1].Open)) // the successor has no timer, and so no calls of its own
		require.Zero(t, s.coldStarts())
	})
}

// A rebalance has no deadline that would end the wait for calls that only a held tick can end.
func TestAWorkerThatNeedsItsHeldTicksIsNotPausedForever(t *testing.T) {
	rebalanceWorkers(t, startsAndSweeps, 30*time.Second, func(t *testing.T, s *stage, states []books) {
		require.True(t, states[0].Started && states[1].Started, "a worker has started cold")
		require.Zero(t, min(states[0].Open, states[1].Open))
		require.Positive(t, states[0].Cut+states[1].Cut)
	})
}
