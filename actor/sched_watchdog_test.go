package actor

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestProfilesVisitABoundedNumberOfGoroutinesPerSlowTurn(t *testing.T) {
	for goroutines, want := range map[int]int{10: 40, budgetPerTurn: 40, 4 * budgetPerTurn: 10, 40 * budgetPerTurn: 1} {
		var d watchdog
		profiles := 0
		for range 40 {
			if d.beginProfile(time.Now(), 1, goroutines) {
				profiles, d.profiling = profiles+1, false
			}
		}
		require.Equal(t, want, profiles, "with %d goroutines", goroutines)
	}
}

func TestATurnThatBeginsAfterTheLossOfItsQueueIsWatched(t *testing.T) {
	p, q := stuckWorkers(1)
	p.watchdog.limit = time.Second
	former, successor := q.owner.Load(), p.spare[0]
	taken, other := &cell{}, &cell{}
	p.takeOver(q, former, false)
	successor.begin(other)
	former.begin(taken)
	require.Same(t, other, q.running())

	var found turnsFound
	now := time.Now()
	p.watchdog.checkQueueless(now, &found)
	p.watchdog.checkQueueless(now.Add(time.Second), &found)
	require.Len(t, found.slow, 1)
	require.Same(t, taken, found.slow[0].cell)
}
