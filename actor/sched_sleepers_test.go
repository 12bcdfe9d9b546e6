package actor

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAWorkerThatHasLostItsQueueDoesNotSleepInItsSlot(t *testing.T) {
	p, q := stuckWorkers(0)
	former := q.owner.Load()
	require.True(t, q.pass(former, p.newWorker()))
	require.True(t, former.waitForWork())
	require.False(t, p.sleepers.any())
	require.True(t, q.busy.Load())
}

func TestASleepingWorkerKeepsItsQueue(t *testing.T) {
	p, q := stuckWorkers(0)
	owner := q.owner.Load()
	require.True(t, owner.enlist())
	require.False(t, q.pass(owner, p.newWorker()))
	require.Same(t, owner, p.sleepers.take())
	require.Nil(t, p.sleepers.take())
}

func TestAWorkerThatRestsAfterTheCloseEnds(t *testing.T) {
	p, q := stuckWorkers(0)
	p.close()
	require.False(t, q.owner.Load().waitForWork())
	require.False(t, p.sleepers.any())
}

func TestAWorkerThatRestsWhileWorkWaitsIsWoken(t *testing.T) {
	p, q := stuckWorkers(0)
	require.True(t, q.owner.Load().waitForWork())
	require.EqualValues(t, 1, p.searching.Load())
}
