package askstats

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestOneAskInEachIntervalIsMeasured(t *testing.T) {
	s, now := New("cart"), time.Unix(1000, 0)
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
	s := New("cart")
	for _, d := range []time.Duration{0, 10 * time.Microsecond, 11 * time.Microsecond, time.Minute} {
		s.Observe(d)
	}
	s.Fail()
	want := Snapshot{Name: "cart", Failed: 1, Buckets: make([]uint64, len(Bounds())+1), Sum: time.Minute + 21*time.Microsecond}
	want.Buckets[0], want.Buckets[1], want.Buckets[len(Bounds())] = 2, 1, 1
	require.Equal(t, want, s.Snapshot())
}
