package workpool

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// StopWindow is how long a stopping node waits for the routers to confirm its stop. A router that
// still holds jobs doesn't confirm, so nodes that begin to stop within this time of each other are
// all still there to share those jobs.
const StopWindow = time.Second

// StopAdvice is appended to each log message about jobs that were dropped because a stopping
// node ran out of time.
const StopAdvice = "to give the workers more time, set or raise actor.Config.StopBudget (system.stopBudget)"

// Pool is the interface through which a stopping node winds down its own worker pool. The methods
// are safe for concurrent use.
type Pool interface {
	// AnnounceStop reports to the routers that the node is stopping. The latch opens when all of
	// them have confirmed that; see [Query.ConfirmsStop]. It may never open, so limit the wait.
	AnnounceStop() (confirmed *actor.Latch)
	// Backlog returns the work that the pool hasn't finished.
	Backlog() Backlog
	// OthersStay reports whether the router with the given path on this node has working pools on
	// other nodes that aren't stopping.
	OthersStay(routerPath string) bool
	// HandOver makes the router with the given path on this node send the jobs in the shared queue
	// to other nodes. The jobs stay if [Hosts.CanTakeOver] is false, and so does every job that is
	// addressed to a particular worker. done opens in either case, and sent counts the jobs.
	HandOver(routerPath string, lastChance bool) (done *actor.Latch, sent func() uint64)
}

// Backlog is a snapshot of the unfinished work of a pool.
type Backlog struct {
	// Queued is the length of the shared queue, or 0 for a pool without one.
	Queued int
	// Busy has an entry for each worker that isn't idle.
	Busy map[actor.PID]WorkerBacklog
	// Service is the time for which recent or running jobs have occupied a worker, or 0 if that is
	// unknown.
	Service time.Duration
	// Failing reports that no worker can start.
	Failing bool
}

// LongestWaiting returns the largest number of jobs in any single worker's mailbox and stash.
func (b Backlog) LongestWaiting() (most int) {
	for _, w := range b.Busy { //det:ok the maximum has no order
		most = max(most, w.Waiting)
	}
	return most
}

// WorkerBacklog is a snapshot of one busy worker.
type WorkerBacklog struct {
	// Waiting is the number of jobs that wait for this worker in particular, in its mailbox or its
	// stash.
	Waiting int
	// Processed counts the messages that the worker has handled. It lags during a long turn.
	Processed uint64
}

// WorkOff decides how long a stopping node waits for its workers, by comparing successive snapshots
// of the pool's backlog. The zero value is ready to use.
//
// Jobs that are routed by key keep arriving until the node leaves, so the workers may never all be
// idle at the same moment. A worker therefore counts as finished once any snapshot has shown it
// idle.
//
// A burst of new jobs extends the wait for a worker in two cases, each at most once:
//
//   - The worker had already become idle.
//   - The worker was still handling its earlier jobs.
//
// If further bursts arrive, WorkOff assumes that they will never end, and doesn't wait for them.
type WorkOff struct {
	// unfinished holds the backlog trend of each worker that hasn't finished. It is nil until a
	// snapshot finds the shared queue empty.
	unfinished map[actor.PID]trend
	// reopened holds the workers that became idle during the node's stop and then received a burst
	// of jobs. The node waits for only one such burst per worker.
	reopened map[actor.PID]bool
}

// trend tracks whether the backlog of one worker is shrinking.
type trend struct {
	// low holds the worker's numbers of waiting jobs and of processed messages, as of the moment
	// when its backlog last reached a minimum.
	low WorkerBacklog
	// peak is the largest number of jobs that have waited for the worker since its backlog last
	// reached a minimum.
	peak int
	// hadBurst is set once the worker has received a burst of jobs on top of its backlog. A
	// stopping node waits for only one such burst.
	hadBurst bool
}

// burstJobs is the smallest change of a backlog that marks the beginning or the end of a burst.
const burstJobs = 4

// Observe records the snapshot b. waiting reports whether there are queued jobs that are worth
// delaying the stop for, and busy whether any worker still has to finish. othersStay specifies
// whether other nodes will take over this pool's keys.
func (w *WorkOff) Observe(b Backlog, othersStay bool) (waiting, busy bool) {
	if b.Queued > 0 {
		w.unfinished = nil
		return true, true
	}
	if w.unfinished == nil {
		w.reopened = map[actor.PID]bool{}
	}
	next := map[actor.PID]trend{}
	for worker, now := range b.Busy { //det:ok the results are a set and a disjunction
		t, known := w.unfinished[worker]
		if finished := !known && w.unfinished != nil; finished {
			if now.Waiting < burstJobs || w.reopened[worker] {
				continue
			}
			w.reopened[worker] = true
		}
		switch {
		case !known || now.Waiting < t.low.Waiting:
			t.low, t.peak = now, 0
		case !t.hadBurst && now.Waiting <= t.peak-burstJobs:
			t = trend{low: now, hadBurst: true}
		}
		t.peak = max(t.peak, now.Waiting)
		next[worker] = t
		// If a backlog grows, or has been replaced by as many new jobs, only moving the keys helps.
		grows, replaced := now.Waiting > t.low.Waiting+1, now.Processed > t.low.Processed+uint64(t.low.Waiting)
		waiting = waiting || now.Waiting > 0 && !(othersStay && (grows || replaced))
	}
	w.unfinished = next
	return waiting, len(next) > 0
}
