package base_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/base/restart"
)

func TestAnAnswerResetsOnlyTheDefaultBackoffForAsks(t *testing.T) {
	for _, c := range []struct {
		inAsk, isDefault bool
		attempt          int
		longest          time.Duration
	}{{true, true, 0, time.Second}, {false, true, 1, time.Minute}, {true, false, 1, time.Minute}} {
		var s restart.Streak
		configured := restart.Backoff{Min: time.Second, Max: time.Minute}
		s.Add(restart.Panic{InAsk: c.inAsk}, configured, c.isDefault)
		b, attempt := s.Add(restart.Panic{InAsk: c.inAsk, AfterAnswer: true, Remaining: time.Hour}, configured, c.isDefault)
		require.Equal(t, c.attempt, attempt, "%+v", c)
		require.Equal(t, c.longest, b.Max, "%+v", c)
	}
}
