package actor_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

type (
	work     struct{ actor.Returns[int] }
	diligent struct{}
	idler    struct{}
)

func (diligent) Receive(ctx *actor.Context, m work) {
	for began := time.Now(); time.Since(began) < time.Millisecond; {
	}
	actor.Reply(ctx, m, 1)
}

func (idler) Receive(ctx *actor.Context, m work) { actor.Reply(ctx, m, 1) }

// The figures are estimates, so the test checks only lower bounds and that the histogram adds up.
func TestTypeStatsReportMessagesAndBusyTimePerActorType(t *testing.T) {
	sys := newSystem(t)
	for _, s := range sys.TypeStats() {
		require.Empty(t, s.Times, "nothing was measured before the first call")
	}
	before := sys.Actors()
	busy, err := actor.SpawnTyped(sys, "busy", func() actor.Receiver[work] { return diligent{} })
	require.NoError(t, err)
	lazy, err := actor.SpawnTyped(sys, "lazy", func() actor.Receiver[work] { return idler{} })
	require.NoError(t, err)
	require.Equal(t, before+2, sys.Actors())
	of := func(name string) (got actor.TypeStats) {
		for _, s := range sys.TypeStats() {
			if s.Type == name {
				got = s
			}
		}
		return got
	}
	for of("actor_test.diligent").Messages == 0 || of("actor_test.idler").Messages == 0 { // ask the two actors in turn
		for _, ref := range []actor.Ref[work]{busy, lazy} {
			_, err := actor.Ask(t.Context(), ref, work{})
			require.NoError(t, err)
		}
	}
	got := of("actor_test.diligent")
	require.GreaterOrEqual(t, got.Busy/time.Duration(got.Messages), time.Millisecond)
	all := uint64(0)
	for _, x := range got.Times {
		all += x.Messages
		if x.Within > 0 && x.Within < time.Millisecond {
			require.Zero(t, x.Messages, x.Within)
		}
	}
	require.Equal(t, got.Messages, all)

	sys.StopActor(busy)
	for sys.Actors() != before+1 {
		_, err := actor.Ask(t.Context(), lazy, work{})
		require.NoError(t, err)
	}
}
