package load_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/load/overload"
)

func TestEachFloodLeavesRoomForTheOtherQueues(t *testing.T) {
	const limit, size = 1 << 20, 100
	a := overload.NewAccount(limit)
	queues := make([]overload.Queue, 4)
	for i := range queues {
		for a.TakeFor(&queues[i], size, nil, 0) {
		}
		require.InDelta(t, limit>>(i+1), queues[i].Held(), 2*size)
	}
	for i := range queues {
		a.Release(&queues[i], queues[i].Held())
	}
	require.Zero(t, a.Used())
	require.True(t, a.TakeFor(&queues[0], 2*limit, nil, 0), "one message alone always fits")
}

func TestTheChargesOfABufferShareAQueue(t *testing.T) {
	a := overload.NewAccount(10_000)
	first, _ := a.Charge(nil, sized{4000}, false)
	_, fits := a.Charge(first, sized{4000}, false)
	require.False(t, fits)
	other, fits := a.Charge(nil, sized{4000}, false)
	require.True(t, fits, "another buffer")
	own, fits := a.Charge(first, relay.Result{}, false)
	require.True(t, fits, "a message of the runtime")
	for _, c := range []*overload.Charge{first, first, other, own, nil} {
		c.Release()
	}
	require.Zero(t, a.Used())
}

func TestAnEpisodeNamesTheHotTargetAndEnds(t *testing.T) {
	var r overload.Refusals
	now := time.Now()
	for range 100 {
		r.Note(now, "cold", true)
		r.Note(now, "hot", false)
		r.Note(now, "hot", false)
	}
	episode, _ := r.Current(now.Add(time.Second))
	require.Equal(t, overload.Episode{Asks: 200, ForMemory: 100, Target: "hot"}, episode)
	_, lasts := r.Current(now.Add(time.Minute))
	require.False(t, lasts)
}
