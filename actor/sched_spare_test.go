package actor

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// stuckWorkers returns an executor with one busy worker, a cell that waits in its queue, and
// the given number of spare workers. None of them has a goroutine.
func stuckWorkers(spares int) (*workers, *queue) {
	p := &workers{sleepers: make(sleepers, 1)}
	p.inbox.init(1)
	p.workerMonitor.p, p.watchdog.p = p, p
	q := &queue{still: true}
	q.owner.Store(p.newWorker())
	q.owner.Load().queue = q
	q.busy.Store(true)
	q.add(&cell{})
	p.queues = []*queue{q}
	for range spares {
		p.spare = append(p.spare, p.newWorker())
	}
	return p, q
}

func TestMonitorWaitsForTheWorkersItHasPutToWork(t *testing.T) {
	p, q := stuckWorkers(1)
	stuck, spare := q.owner.Load(), p.spare[0]
	p.workerMonitor.requested.Store(1)
	require.False(t, p.workerMonitor.replaceBlocked())
	require.Same(t, stuck, q.owner.Load())
	p.workerMonitor.requested.Store(0)
	require.True(t, p.workerMonitor.replaceBlocked())
	require.Same(t, spare, q.owner.Load())
	require.EqualValues(t, 1, p.workerMonitor.requested.Load())
	require.True(t, spare.sleep())
	require.Zero(t, p.workerMonitor.requested.Load())
}

func TestAWorkerThatAnnouncesBlockingDoesNotDelayTheMonitor(t *testing.T) {
	p, q := stuckWorkers(1)
	spare := p.spare[0]
	q.owner.Load().blocking()
	require.Same(t, spare, q.owner.Load())
	require.Zero(t, p.workerMonitor.requested.Load())
}

func TestATurnThatHasLostItsQueueCreatesNoSpareWorkerWhenItBlocksAgain(t *testing.T) {
	p, q := stuckWorkers(1)
	blocked, spare := q.owner.Load(), p.spare[0]
	blocked.blocking()
	require.Zero(t, testing.AllocsPerRun(10, blocked.blocking))
	require.Same(t, spare, q.owner.Load())
}

func TestSpareWorkerRunsACellAside(t *testing.T) {
	p, q := stuckWorkers(1)
	spare, waiting := p.spare[0], q.ready.cells[0]
	p.runExtra(3)
	require.Empty(t, p.spare)
	require.EqualValues(t, 1, p.workerMonitor.requested.Load())
	require.True(t, spare.sleep())
	require.Same(t, waiting, spare.find())
	require.Nil(t, spare.takeAssigned())
}

// While one worker is searching, senders wake no other. So it must pass their work on, even if the
// worker monitor has given its queue away before it could look.
func TestASearchingWorkerThatHasLostItsQueueWakesAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, q := stuckWorkers(1)
		late, successor := q.owner.Load(), p.spare[0]
		late.searching = true
		p.searching.Store(1)
		require.True(t, p.workerMonitor.replaceBlocked())
		require.True(t, successor.sleep())
		require.NotNil(t, successor.find())
		found := make(chan *cell, 1)
		go func() { found <- successor.find() }()
		synctest.Wait()

		c := &cell{}
		p.Schedule(c)
		go late.find()
		synctest.Wait()
		defer p.close()
		require.Len(t, found, 1)
		require.Same(t, c, <-found)
	})
}

func TestSpareWorkerThatIsGivenBackTooLateEnds(t *testing.T) {
	p, q := stuckWorkers(2)
	p.takeOver(q, p.newWorker(), true) // from no longer owns the queue
	require.Len(t, p.spare, 2)
	w, _ := p.spareWorker()
	p.closed.Store(true)
	p.giveBack(w)
	require.Len(t, p.spare, 1)
	require.False(t, w.sleep())
}
