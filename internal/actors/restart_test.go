package actors_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

func TestAnAnswerResetsOnlyTheDefaultBackoffForAsks(t *testing.T) {
	for _, c := range []struct {
		inAsk, isDefault bool
		attempt          int
		longest          time.Duration
	}{{true, true, 0, time.Second}, {false, true, 1, time.Minute}, {true, false, 1, time.Minute}} {
		var s lifecycle.FailureStreak
		policy := lifecycle.RestartPolicy{Backoff: lifecycle.Backoff{Min: time.Second, Max: time.Minute}, IsDefault: c.isDefault}
		s.Add(lifecycle.Panic{InAsk: c.inAsk}, policy)
		b, attempt := s.Add(lifecycle.Panic{InAsk: c.inAsk, AfterAnswer: true, Remaining: time.Hour}, policy)
		require.Equal(t, c.attempt, attempt, "%+v", c)
		require.Equal(t, c.longest, b.Max, "%+v", c)
	}
}
