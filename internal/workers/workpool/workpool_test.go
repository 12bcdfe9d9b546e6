package workpool

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/testing/wiretest"
	"github.com/troupe-go/troupe/testkit"
)

var (
	fit   = Fitness{State: Running, WasReady: true}
	epoch = time.Unix(1000, 0)
)

// subscribed returns a router's view of n pools, and its first queries.
func subscribed(t *testing.T, n int) (*Hosts, []Request) {
	sys := testkit.New(t)
	var pools []actor.PID
	for i := range n {
		pools = append(pools, sys.RefAt(fmt.Sprintf("host%d:1", i), "/user/pool"))
	}
	hs := &Hosts{}
	return hs, hs.Set(epoch, pools)
}

func withFree(workers int) *Load { return &Load{Workers: workers, Idle: workers, Free: workers} }

func TestARouteeThatDoesNotReportGetsItsShareAndNoMore(t *testing.T) {
	hs, first := subscribed(t, 3)
	hs.Refused(first[0].Query)
	hs.Reported(epoch, first[1].Query.Report(fit, withFree(0)))
	hs.Reported(epoch, first[2].Query.Report(fit, withFree(100)))
	jobs := map[actor.PID]int{}
	for range 30 {
		pool, _ := hs.Choose(epoch, MayWait)
		jobs[pool]++
	}
	require.Equal(t, map[actor.PID]int{first[0].To: 10, first[2].To: 20}, jobs)
	for _, r := range hs.Overdue(epoch.Add(time.Hour)) {
		require.NotEqual(t, first[0].To, r.To)
	}
}

func TestALostReportIsRequestedAgain(t *testing.T) {
	hs, first := subscribed(t, 2)
	for _, r := range first {
		hs.Reported(epoch, r.Query.Report(fit, withFree(1)))
	}
	require.Empty(t, hs.Overdue(epoch.Add(time.Hour)), "an idle cluster is silent")
	for _, r := range first {
		pool, query := hs.Choose(epoch, MayWait)
		require.Equal(t, []actor.PID{r.To, r.To}, []actor.PID{pool, query.To})
	}
	hs.Reported(epoch, first[0].Query.Report(fit, withFree(1))) // sent before the job arrived
	pool, _ := hs.Choose(epoch, MayWait)
	require.True(t, pool.IsZero(), "the job waits")

	repeated := hs.Overdue(epoch.Add(repeatAfter))
	require.Len(t, repeated, 2)
	hs.Reported(epoch, repeated[1].Query.Report(fit, withFree(1)))
	pool, _ = hs.Choose(epoch, MayWait)
	require.Equal(t, first[1].To, pool)
}

func TestKeysWaitForWorkersThatAreStarting(t *testing.T) {
	hs, first := subscribed(t, 2)
	hs.Reported(epoch, first[0].Query.Report(fit, nil))
	hs.Reported(epoch, first[1].Query.Report(Fitness{State: Starting, WasReady: true}, nil))
	require.Equal(t, []actor.PID{first[0].To}, hs.Preferred(false))
	require.Equal(t, []actor.PID{first[0].To, first[1].To}, hs.Preferred(true))
}

// golden pins the bytes of every message, because nodes of other releases read them.
var golden = []wiretest.Message{
	{Name: "troupe.workers.Query.v1", Value: Query{Cursor: Cursor{1, 2, 3}, Horizon: 4}, Bytes: "010203080000"},
	{Name: "troupe.workers.Query.v1", Value: Query{Cursor: Cursor{1, 2, 3}, Horizon: 4, ConfirmsStop: true}, Bytes: "010203080001"},
	{
		Name: "troupe.workers.Report.v1",
		Value: Report{
			Cursor: Cursor{1, 2, 3}, Fitness: Fitness{Failing, true, "x", true, true}, Counted: true, Free: -1, Capacity: 2,
			FailedPercent: 9, BacksOff: true,
		},
		Bytes: "0102030201017801010104090000010001",
	},
}

func wireScope(t testing.TB) codec.Scope {
	sys := testkit.New(t)
	require.NoError(t, Register(sys.Registry()))
	return sys.Scope()
}

func TestWireFormIsPinned(t *testing.T) { wiretest.Pinned(t, wireScope(t), golden) }
