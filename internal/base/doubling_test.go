package base_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/doubling"
)

// The results must be exact, because jitter from the library would make simulations unrepeatable.
func TestAPauseDoublesUpToItsLimit(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		first, longest time.Duration
		n              int
		want           time.Duration
	}{
		{s, 10 * s, -1, s}, {s, 10 * s, 0, s}, {s, 10 * s, 1, 2 * s}, {s, 10 * s, 3, 8 * s}, {s, 10 * s, 4, 10 * s},
		{s, 0, 5, s}, {2 * s, s, 5, 2 * s}, {0, s, 5, 0}, {-s, s, 5, 0},
		{1, math.MaxInt64, 62, 1 << 62}, {3, math.MaxInt64, math.MaxInt, math.MaxInt64},
	} {
		require.Equal(t, c.want, doubling.Pause(c.first, c.longest, c.n), "%+v", c)
	}
	require.Zero(t, testing.AllocsPerRun(10, func() { doubling.Pause(s, time.Minute, 3) }))
}
