package asks_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/messaging/asks"
)

func TestOneAskInEachIntervalIsMeasured(t *testing.T) {
	s, now := asks.NewStats("cart"), time.Unix(1000, 0)
	measured := 0
	for i := range 1000 {
		if s.Sample(now.Add(time.Duration(i) * 10 * time.Microsecond)) {
			measured++
		}
	}
	require.Equal(t, 10, measured)
	require.True(t, s.Sample(now.Add(-time.Hour)), "the clock was set back")
}

func TestALatencyCountsInTheFirstBucketThatHoldsIt(t *testing.T) {
	s := asks.NewStats("cart")
	for _, d := range []time.Duration{0, 10 * time.Microsecond, 11 * time.Microsecond, time.Minute} {
		s.Observe(d)
	}
	s.Fail()
	want := asks.StatsSnapshot{Name: "cart", Failed: 1, Buckets: make([]uint64, len(asks.LatencyBounds())+1), Sum: time.Minute + 21*time.Microsecond}
	want.Buckets[0], want.Buckets[1], want.Buckets[len(asks.LatencyBounds())] = 2, 1, 1
	require.Equal(t, want, s.Snapshot())
}
