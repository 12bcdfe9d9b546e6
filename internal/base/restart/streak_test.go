package restart

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAnAnswerResetsOnlyTheDefaultBackoffForAsks(t *testing.T) {
	for _, c := range []struct {
		inAsk, isDefault bool
		attempt          int
		longest          time.Duration
	}{{true, true, 0, time.Second}, {false, true, 1, time.Minute}, {true, false, 1, time.Minute}} {
		var s Streak
		configured := Backoff{Min: time.Second, Max: time.Minute}
		s.Add(Panic{InAsk: c.inAsk}, configured, c.isDefault)
		b, attempt := s.Add(Panic{InAsk: c.inAsk, AfterAnswer: true, Remaining: time.Hour}, configured, c.isDefault)
		require.Equal(t, c.attempt, attempt, "%+v", c)
		require.Equal(t, c.longest, b.Max, "%+v", c)
	}
}
