package transit

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

const phase = actor.PhaseClusterShardingRegion

// stopWith stops a system that has one task, and returns how long the task took.
func stopWith(t *testing.T, cfg actor.Config, task func(*actor.System)) (took time.Duration, err error) {
	synctest.Test(t, func(t *testing.T) {
		quiet := zerolog.Nop()
		cfg.Logger = &quiet
		sys, failure := actor.NewSystem("test", cfg)
		require.NoError(t, failure)
		SetSilence(sys, 4*time.Second)
		_, failure = AddStopTask(sys, phase, "the task", func(context.Context) error {
			began := time.Now()
			task(sys)
			took = time.Since(began)
			return nil
		})
		require.NoError(t, failure)
		err = sys.Stop(context.Background())
	})
	return took, err
}

func TestAwait(t *testing.T) {
	const never = time.Hour
	shortPhase := actor.Config{Shutdown: map[actor.Phase]actor.PhaseConfig{phase: {Timeout: 4 * time.Second}}}
	for name, c := range map[string]struct {
		cfg            actor.Config
		transfer       Transfer
		moves, ends    time.Duration
		want           Outcome
		wantedDuration time.Duration
	}{
		"done between two checks":    {ends: 30 * time.Millisecond, want: Done, wantedDuration: 30 * time.Millisecond},
		"done long after the phase":  {moves: never, ends: 100 * time.Second, want: Done, wantedDuration: 100 * time.Second},
		"stalled after progress":     {moves: 20 * time.Second, ends: never, want: Stalled, wantedDuration: 25 * time.Second},
		"the silence raises a limit": {transfer: Transfer{Stall: time.Second}, ends: never, want: Stalled, wantedDuration: 4 * time.Second},
		"a setting isn't raised":     {transfer: Transfer{Stall: time.Second, StallIsSetting: true}, ends: never, want: Stalled, wantedDuration: time.Second},
		"a phase's timeout is kept":  {cfg: shortPhase, ends: never, want: Stalled, wantedDuration: 2 * time.Second},
		"endless without a budget":   {moves: never, ends: never, want: OutOfTime, wantedDuration: Max + 10*time.Second},
		"finite without a budget":    {transfer: Transfer{Finite: true}, moves: never, ends: 2 * Max, want: Done, wantedDuration: 2 * Max},
		"a budget ends the wait":     {cfg: actor.Config{StopBudget: 30 * time.Second}, moves: never, ends: never, want: OutOfTime, wantedDuration: 27 * time.Second},
		"a budget lifts the maximum": {cfg: actor.Config{StopBudget: 3 * Max}, moves: never, ends: 2 * Max, want: Done, wantedDuration: 2 * Max},
	} {
		t.Run(name, func(t *testing.T) {
			var got Outcome
			took, err := stopWith(t, c.cfg, func(sys *actor.System) {
				began, transfer := time.Now(), c.transfer
				transfer.What, transfer.Done = "the parcels", &actor.Latch{}
				transfer.Progress = func() uint64 { return uint64(min(time.Since(began), c.moves)) }
				defer time.AfterFunc(c.ends, func() { transfer.Done.Open() }).Stop()
				got = Await(context.Background(), sys, transfer)
			})
			require.Equal(t, c.want, got)
			require.Equal(t, c.wantedDuration, took)
			if c.want == OutOfTime {
				require.ErrorIs(t, err, actor.ErrTimeout)
				require.ErrorContains(t, err, "the parcels")
			} else {
				require.NoError(t, err)
			}
		})
	}
}

func TestAwaitCallEndsItsCallWithTheWait(t *testing.T) {
	var got Outcome
	var returned bool
	took, err := stopWith(t, actor.Config{}, func(sys *actor.System) {
		got = AwaitCall(sys, Transfer{Progress: func() uint64 { return 0 }}, func(ctx context.Context) {
			<-ctx.Done()
			returned = true
		})
	})
	require.NoError(t, err)
	require.Equal(t, Stalled, got)
	require.True(t, returned)
	require.Equal(t, 5*time.Second, took)
}

func TestWithinIsReportedOnlyIfTheBudgetHasShortenedIt(t *testing.T) {
	step := func(sys *actor.System) {
		_ = Within(sys, "the step", time.Minute, func(ctx context.Context) error { return sys.Wait(ctx, &actor.Latch{}) })
	}
	took, err := stopWith(t, actor.Config{}, step)
	require.NoError(t, err)
	require.Equal(t, time.Minute, took)

	took, err = stopWith(t, actor.Config{StopBudget: 30 * time.Second}, step)
	require.ErrorContains(t, err, "the step")
	require.Equal(t, 28*time.Second, took)
}
