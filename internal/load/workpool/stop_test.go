package workpool

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
)

var stopping = Fitness{State: Running, WasReady: true, Stopping: true}

func TestAStoppingPoolReceivesOnlyKeysWhileAnotherPoolStays(t *testing.T) {
	hs, first := withFailures(t, 0, 0)
	hs.Reported(epoch, first[0].Query.Report(stopping, withFree(4)))
	require.Contains(t, hs.Preferred(true), first[0].To)
	require.Equal(t, []int{0, 0}, distribute(hs, first, epoch, MayWait), "the other node may stop too")
	require.Equal(t, []int{0, 300}, distribute(hs, first, epoch, Overflow))
}

func TestPoolsThatAllStopReceiveEqualShares(t *testing.T) {
	hs, first := subscribed(t, 3)
	for _, r := range first {
		hs.Reported(epoch, r.Query.Report(stopping, withFree(0)))
	}
	require.Equal(t, []int{100, 100, 100}, distribute(hs, first, epoch, MayWait))
	require.Len(t, hs.ConfirmStops(epoch), 3)
	require.Empty(t, hs.ConfirmStops(epoch), "each stop is confirmed once")
}

func TestAmongPoolsThatWereNeverReadyAStoppingPoolComesLast(t *testing.T) {
	hs, first := subscribed(t, 2)
	hs.Reported(epoch, first[0].Query.Report(Fitness{State: Running, Stopping: true}, nil))
	hs.Reported(epoch, first[1].Query.Report(Fitness{State: Running}, nil))
	require.Equal(t, []actor.PID{first[1].To}, hs.Preferred(false))
	require.Len(t, hs.Preferred(true), 2)
}

func TestAReportOfRelease06IsNotStopping(t *testing.T) {
	var r Report
	require.NoError(t, r.DecodeWire(wireScope(t), []byte{1, 2, 3, 2, 1, 1, 'x', 1, 1, 1, 4, 9, 1, 6, 1, 0}))
	require.Equal(t, Report{
		Cursor: Cursor{1, 2, 3}, Fitness: Fitness{Failing, true, "x", true, false}, Counted: true, Free: -1, Capacity: 2,
		FailedPercent: 9, BacksOff: true,
	}, r)
}

func TestAQueryOfRelease06ConfirmsNoStop(t *testing.T) {
	var q Query
	require.NoError(t, q.DecodeWire(wireScope(t), []byte{1, 2, 3, 8, 0}))
	require.Equal(t, Query{Cursor: Cursor{1, 2, 3}, Horizon: 4}, q)
}
