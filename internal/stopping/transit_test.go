package stopping_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

const phase = actor.PhaseClusterShardingRegion

// stopWith stops a system that has one task, and returns how long the task took.
func stopWith(t *testing.T, cfg actor.Config, task func(*actor.System)) (took time.Duration, err error) {
	synctest.Test(t, func(t *testing.T) {
		quiet := zerolog.Nop()
		cfg.Logger = &quiet
		sys, failure := actor.NewSystem("test", cfg)
		require.NoError(t, failure)
		transit.SetSilence(sys, 4*time.Second)
		_, failure = transit.AddStopTask(sys, phase, "the task", func(context.Context) error {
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

func TestAwaitWaitsUntilATransferIsDoneStalledOrOutOfTime(t *testing.T) {
	const never = time.Hour
	shortPhase := actor.Config{Shutdown: map[actor.Phase]actor.PhaseConfig{phase: {Timeout: 4 * time.Second}}}
	for name, c := range map[string]struct {
		cfg            actor.Config
		transfer       transit.Transfer
		moves, ends    time.Duration
		want           transit.Outcome
		wantedDuration time.Duration
	}{
		"done between two checks":    {ends: 30 * time.Millisecond, want: transit.Done, wantedDuration: 30 * time.Millisecond},
		"done long after the phase":  {moves: never, ends: 100 * time.Second, want: transit.Done, wantedDuration: 100 * time.Second},
		"stalled after progress":     {moves: 20 * time.Second, ends: never, want: transit.Stalled, wantedDuration: 25 * time.Second},
		"the silence raises a limit": {transfer: transit.Transfer{Stall: time.Second}, ends: never, want: transit.Stalled, wantedDuration: 4 * time.Second},
		"a setting isn't raised":     {transfer: transit.Transfer{Stall: time.Second, StallIsSetting: true}, ends: never, want: transit.Stalled, wantedDuration: time.Second},
		"a phase's timeout is kept":  {cfg: shortPhase, ends: never, want: transit.Stalled, wantedDuration: 2 * time.Second},
		"endless without a budget":   {moves: never, ends: never, want: transit.OutOfTime, wantedDuration: transit.Max + 10*time.Second},
		"finite without a budget":    {transfer: transit.Transfer{Finite: true}, moves: never, ends: 2 * transit.Max, want: transit.Done, wantedDuration: 2 * transit.Max},
		"a budget ends the wait":     {cfg: actor.Config{StopBudget: 30 * time.Second}, moves: never, ends: never, want: transit.OutOfTime, wantedDuration: 27 * time.Second},
		"a budget lifts the maximum": {cfg: actor.Config{StopBudget: 3 * transit.Max}, moves: never, ends: 2 * transit.Max, want: transit.Done, wantedDuration: 2 * transit.Max},
	} {
		t.Run(name, func(t *testing.T) {
			var got transit.Outcome
			took, err := stopWith(t, c.cfg, func(sys *actor.System) {
				began, transfer := time.Now(), c.transfer
				transfer.What, transfer.Done = "the parcels", &actor.Latch{}
				transfer.Progress = func() uint64 { return uint64(min(time.Since(began), c.moves)) }
				defer time.AfterFunc(c.ends, func() { transfer.Done.Open() }).Stop()
				got = transit.Await(context.Background(), sys, transfer)
			})
			require.Equal(t, c.want, got)
			require.Equal(t, c.wantedDuration, took)
			if c.want == transit.OutOfTime {
				require.ErrorIs(t, err, actor.ErrTimeout)
				require.ErrorContains(t, err, "the parcels")
			} else {
				require.NoError(t, err)
			}
		})
	}
}

func TestAwaitCallEndsItsCallWithTheWait(t *testing.T) {
	var got transit.Outcome
	var returned bool
	took, err := stopWith(t, actor.Config{}, func(sys *actor.System) {
		got = transit.AwaitCall(sys, transit.Transfer{Progress: func() uint64 { return 0 }}, func(ctx context.Context) {
			<-ctx.Done()
			returned = true
		})
	})
	require.NoError(t, err)
	require.Equal(t, transit.Stalled, got)
	require.True(t, returned)
	require.Equal(t, 5*time.Second, took)
}

func TestWithinIsReportedOnlyIfTheBudgetHasShortenedIt(t *testing.T) {
	step := func(sys *actor.System) {
		_ = transit.Within(sys, "the step", time.Minute, func(ctx context.Context) error { return sys.Wait(ctx, &actor.Latch{}) })
	}
	took, err := stopWith(t, actor.Config{}, step)
	require.NoError(t, err)
	require.Equal(t, time.Minute, took)

	took, err = stopWith(t, actor.Config{StopBudget: 30 * time.Second}, step)
	require.ErrorContains(t, err, "the step")
	require.Equal(t, 28*time.Second, took)
}
