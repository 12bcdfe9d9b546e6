package workpool

import (
	"time"

	"github.com/troupe-go/troupe/actor"
)

// StopWindow is how long a stopping node waits for the routers to confirm its stop. A router that
// still holds jobs doesn't confirm, so nodes that begin to stop within this time of each other are
// all still there to share those jobs.
const StopWindow = time.Second

// StopAdvice ends each log line about jobs that a stop has dropped.
const StopAdvice = "to give the workers more time, set or raise actor.Config.StopBudget (system.stopBudget)"

// Pool is the access of a stopping node to its own pool. The methods are safe for concurrent use.
type Pool interface {
	// AnnounceStop reports to the routers that the node is stopping. The latch opens when all of
	// them have confirmed that; see [Query.ConfirmsStop]. It may never open, so limit the wait.
	AnnounceStop() (confirmed *actor.Latch)
	// Backlog returns the work that the pool hasn't finished.
	Backlog() Backlog
	// HandOver makes the router with the given path on this node send the jobs in the shared queue
	// to other nodes. The jobs stay if [Hosts.CanTakeOver] is false, and so does every job that is
	// addressed to a particular worker. done opens in either case, and sent counts the jobs.
	HandOver(routerPath string, lastChance bool) (done *actor.Latch, sent func() uint64)
}

// Backlog is a snapshot of the unfinished work of a pool.
type Backlog struct {
	// Queued is the length of the shared queue, or 0 for a pool without one.
	Queued int
	// Busy has an entry for each worker that isn't idle. The value is the number of jobs that wait
	// for that worker in particular, in its mailbox or its stash.
	Busy map[actor.PID]int
	// Service is the time for which recent jobs have occupied a worker, or 0 if that is unknown.
	Service time.Duration
	// Failing reports that no worker can start.
	Failing bool
}
