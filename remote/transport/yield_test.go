package transport

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestConsecutiveSlowYieldsDoubleTheSkippedYieldsUpToALimit(t *testing.T) {
	var s yieldSkip
	skipped := func() (n int) {
		for s.skip() {
			n++
		}
		return n
	}
	for _, c := range []struct {
		title string
		took  time.Duration
		skips int
	}{
		{"a quick yield", yieldSlow, 0},
		{"a slow one", yieldSlow + 1, 100},
		{"a second in a row", time.Second, 200},
		{"a third", time.Second, 400},
		{"quick again", 0, 0},
		{"slow after a quick one", time.Second, 100},
	} {
		s.took(c.took)
		require.Equal(t, c.skips, skipped(), c.title)
	}
	for range 100 {
		s.took(time.Second)
	}
	require.Equal(t, 25_600, skipped(), "the most")
}
