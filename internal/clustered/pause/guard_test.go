package pause_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/internal/clustered/pause"
)

func TestAGuardClosesAtItsDeadlineAndCallsBackWhenItOpens(t *testing.T) {
	now, calls := time.Unix(1000, 0), 0
	var g pause.Guard
	g.Init(func() time.Time { return now }, false)
	require.True(t, g.IsOpen())

	g.SetDeadline(now.Add(time.Second))
	require.True(t, g.IsOpen())
	require.False(t, g.WasJustOpen(), "an injected clock may jump at any moment")
	g.WhenOpen(func() { calls++ })
	require.Equal(t, 1, calls)

	now = now.Add(time.Second)
	require.False(t, g.IsOpen())
	g.WhenOpen(func() { calls++ })
	g.SetDeadline(now.Add(-time.Millisecond))
	require.Equal(t, 1, calls)
	g.SetDeadline(now.Add(time.Second))
	require.Equal(t, 2, calls)

	now = now.Add(time.Hour)
	g.WhenOpen(func() { calls++ })
	g.ClearDeadline()
	require.Equal(t, 3, calls)
	require.True(t, g.IsOpen())
}

func TestAnObserverSeesActorsRunWithoutADeadline(t *testing.T) {
	var g pause.Guard
	g.Init(time.Now, false)
	g.SetDeadline(time.Now())
	admitted := 0
	g.Observe(func(fmt.Stringer) { admitted++ })
	require.False(t, g.Admits(nil))
	g.ClearDeadline()
	require.True(t, g.IsActive())
	require.True(t, g.Admits(nil))
	require.Equal(t, 1, admitted)
}

// A counter that stood still, or ran much slower than assumed, would hide a pause. Load can only
// lengthen the wait, so it can't make this test fail.
func TestTheProcessorsCounterShowsAPause(t *testing.T) {
	var g pause.Guard
	g.Init(time.Now, true)
	g.SetDeadline(time.Now().Add(time.Hour))
	require.True(t, g.IsOpen())
	for began := time.Now(); time.Since(began) < 10*time.Millisecond; {
	}
	require.False(t, g.WasJustOpen())
}

// BenchmarkCheck compares the usual check before a message with a reading of the clocks.
func BenchmarkCheck(b *testing.B) {
	var g pause.Guard
	g.Init(time.Now, true)
	g.SetDeadline(time.Now().Add(time.Hour))
	b.Run("counter", func(b *testing.B) {
		for b.Loop() {
			_ = g.WasJustOpen() || g.IsOpen()
		}
	})
	b.Run("clocks", func(b *testing.B) {
		for b.Loop() {
			g.IsOpen()
		}
	})
}
