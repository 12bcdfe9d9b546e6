package actor_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
)

// clerk stashes strings, unstashes them for true and fails for false. It leaves the rest
// unhandled.
type clerk struct{}

func (clerk) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case string:
		if ctx.Stash() != nil {
			ctx.Reply("again")
		}
	case bool:
		if !m {
			ctx.Fail(errors.New("told to"))
			return
		}
		ctx.DiscardStash()
	case int:
		ctx.Reply(m)
	default:
		ctx.Unhandled()
	}
}

// The test runs in virtual time, because an ask whose deadline passes before it starts isn't counted.
func TestCountsTrackStashedAndUnhandledMessagesRestartsLogsAndTimeouts(t *testing.T) {
	synctest.Test(t, checkCounts)
}

func TestStashedAddsUpTheStashesOfManyActorsAsTheyRestashAndStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sys := newSystem(t)
		var all []actor.PID
		for range 40 { // more than the counter has stripes
			pid := spawn(t, sys, "", func(ctx *actor.Context) {
				if ctx.Message() == "again" {
					ctx.UnstashAll()
				} else {
					ctx.Fail(ctx.Stash())
				}
			})
			for _, msg := range []string{"one", "two", "three", "again"} {
				pid.Tell(msg)
			}
			all = append(all, pid)
		}
		synctest.Wait()
		require.Equal(t, 3*40, access.System(sys).Stats.Counts().Stashed)

		for _, pid := range all[:25] {
			require.NoError(t, actor.GracefulStop(t.Context(), pid))
		}
		require.Equal(t, 3*15, access.System(sys).Stats.Counts().Stashed)
	})
}

func checkCounts(t *testing.T) {
	log := zerolog.New(io.Discard).Level(zerolog.InfoLevel)
	sys, err := actor.NewSystem("test", actor.Config{Logger: &log})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, sys.Stop(context.Background())) })
	pid, err := sys.Spawn("clerk", func() actor.Actor { return clerk{} })
	require.NoError(t, err)
	sync := func() {
		_, err := actor.AskAs[int](t.Context(), pid, 1)
		require.NoError(t, err)
	}
	before := access.System(sys).Stats.Counts()

	pid.Tell("one")
	pid.Tell("two")
	sync()
	require.Equal(t, 2, access.System(sys).Stats.Counts().Stashed)
	pid.Tell(true)
	pid.Tell("three")
	sync()
	require.Equal(t, 1, access.System(sys).Stats.Counts().Stashed)
	pid.Tell(false)
	pid.Tell(1.5)
	sync()
	got := access.System(sys).Stats.Counts()
	require.EqualValues(t, 1, got.Restarts)
	require.EqualValues(t, 1, got.Unhandled)
	require.Equal(t, 1, got.Stashed, "the restarted actor has stashed the message again")
	require.Equal(t, before.Logged[zerolog.ErrorLevel]+1, got.Logged[zerolog.ErrorLevel], "the failure")
	sys.Log().Debug().Msg("below the level")
	require.Equal(t, before.Logged[zerolog.DebugLevel], access.System(sys).Stats.Counts().Logged[zerolog.DebugLevel])

	require.Zero(t, got.AskTimeouts)
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	_, err = actor.AskAs[int](ctx, pid, "four")
	require.ErrorIs(t, err, actor.ErrTimeout)
	require.EqualValues(t, 1, access.System(sys).Stats.Counts().AskTimeouts)

	require.NoError(t, sys.Stop(t.Context()))
	require.Zero(t, access.System(sys).Stats.Counts().Stashed)
}
