package drill

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTheDrillSkewsOnlyTheWallClock(t *testing.T) {
	now := time.Now()
	for _, offset := range []time.Duration{-time.Hour, 1500 * time.Millisecond} {
		skewed := shiftWall(now, offset)
		require.Zero(t, skewed.Sub(now))
		require.EqualValues(t, offset, skewed.UnixNano()-now.UnixNano())
	}
}
