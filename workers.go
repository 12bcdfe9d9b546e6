package troupe

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/internal/base/restart"
	"github.com/troupe-go/troupe/internal/clustered/fitness"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/workpool"
	"github.com/troupe-go/troupe/router"
)

// WorkersConfig configures [Workers]. The zero value is fit for production.
type WorkersConfig struct {
	// PerNode is the number of workers on this node, and may differ between nodes. Default 4. With
	// more, more messages are handled in parallel.
	PerNode int
	// Logic chooses the node for a message, and then the worker on that node. By default, a job goes to a
	// free worker on any node, and the key of a [router.Keyed] chooses the worker.
	Logic router.Logic
	// Options are the options of each node's pool of workers; see [router.PoolTyped]. By default, a worker
	// that fails or can't start is restarted alone, with its mailbox, after a backoff from 10 ms to 10 s. After a panic
	// in the handling of an ask, the backoff is at most 1 s, and at most an eighth of the ask's remaining time.
	// A waiting ask with less time shortens the next delays further.
	// With a resizer, a bounded mailbox or a priority mailbox, the default logic chooses nodes in turn, and on
	// each node the shortest mailbox.
	Options []router.Option
	// Group configures the router to the nodes. Leave Cluster and Paths empty; the role is added to
	// Roles.
	Group clusterrouter.GroupConfig
}

// Workers starts a pool of stateless actors if this node has the role, or if role is "". On every
// node it returns a router to the workers of the whole cluster; see package cluster/clusterrouter.
// The pool has the path /user/name. [router.ToAll] reaches every worker, and the messages of one sender reach
// each worker in order.
//
// # Which worker gets a job
//
// By default, a job goes to a free worker on any node. The workers of a node share one queue, and each node reports
// its free workers to the routers. While all workers are busy, jobs wait in order on the sender's node. Those jobs
// count towards actor.Config.MailboxBytes, are passed on when that node leaves, and are lost if it crashes. Metrics
// show waiting jobs in the mailboxes of the workers, or of the router. These cases differ:
//
//   - The key of a [router.Keyed] chooses the node and the worker.
//   - A [router.ToAll] comes after the sender's earlier jobs and before the later jobs.
//   - If several routers choose one free worker at the same moment, the extra job waits for that node's next free worker.
//   - A node whose recent failure rate is 50 percentage points above another node's gets at most its equal share of each
//     sender's jobs. A job fails if its worker fails, or if an [actor.Failure] answers the job on the worker's node. If only such
//     nodes have had free workers for 1 to 3 s, all nodes get jobs in turn.
//   - If jobs are shorter than a few round trips, a node gets some jobs in advance. In each burst, its lead over other nodes
//     starts at four jobs, and doubles with each round trip.
//   - A worker with a stash, or with calls of actor.Go or actor.AskThen, gets a job only if no worker is entirely
//     free. A stashed job stays with its worker, so once a worker has stashed during a call, such workers get jobs only
//     after their node has started none for a second.
//   - Under a lasting overload, the sender's node sheds asks, unless the workers have actor.ShedAsks(false).
//   - Nodes get jobs in turn, and shed load themselves, if more than 4,096 jobs or 4 MiB wait, or if an ask has waited
//     for 90 % of its time while the sender's node sheds nothing or other senders keep all nodes full. That lasts until
//     all jobs have found room for 2 s. Nodes also get jobs in turn if all workers keep restarting while an ask waits
//     behind asks with more time.
//
// # Which nodes get jobs
//
// Broadcasts reach all nodes. With any logic, other messages go to the first of these groups that has a node:
//
//  1. Nodes that have been ready at least once and have a running worker. A stopping node is
//     used only if all such nodes are stopping, but keeps its keys until it leaves the cluster.
//  2. Nodes that have never been ready. Such a node always uses its own workers too, except for keys, because its
//     readiness check may need them.
//  3. Nodes whose workers are starting.
//  4. Nodes whose connection has broken, or that have been silent for about a second. Keys stay on such a node until it
//     is unreachable.
//  5. Nodes none of whose workers can start. Their doctor reports the cause.
//
// If no worker can start anywhere, messages wait for a worker, and the error of an ask names the cause. Once the fault
// has lasted longer than an ask's timeout, the ask fails at once with [router.ErrNoRoutee].
//
// # When a node stops
//
// Jobs often need the node's services and entities, so the workers finish as much as they can
// before those stop. Each "10 s" below is the timeout of [actor.PhaseClusterExiting].
//
//  1. From [actor.PhaseServiceRequestsDone] on, the node receives jobs without a key only if no
//     ready node stays. Nodes that all stop share the waiting jobs equally.
//  2. In that phase, the workers continue until they have finished their jobs, or until 10 s after
//     the stop began. If actor.Config.StopBudget or a deadline of Stop limits the stop, they have
//     until 10 s before half of the shorter limit instead. Once no job is waiting, running jobs
//     delay the stop by at most the phase's own timeout. A limit of 20 s or less skips steps 1 and 2.
//  3. In [actor.PhaseClusterExiting], the workers have a final 10 s. Jobs that are left then become
//     dead letters, and the log names StopBudget.
//
// Jobs that are still in the shared queue 10 s into the stop go to the nodes that stay, where they
// may run after later jobs of their sender. Jobs in a worker's mailbox or stash stay with that
// worker. Only the default logic and [router.Balancing] have a shared queue, and with the default
// logic, jobs with a key stay too. The hand-over is earlier if a typical job wouldn't finish in time.
func Workers[M any](n *Node, name, role string, newWorker func() actor.Receiver[M], cfg ...WorkersConfig) (actor.Ref[M], error) {
	workers, err := startWorkers(n, name, role, newWorker, cfg)
	if err != nil {
		return actor.Ref[M]{}, fmt.Errorf("workers %q: %w", name, err)
	}
	return workers, nil
}

func startWorkers[M any](n *Node, name, role string, newWorker func() actor.Receiver[M], optional []WorkersConfig) (none actor.Ref[M], err error) {
	c, err := admit(n, optional)
	switch {
	case err != nil:
		return none, err
	case newWorker == nil:
		return none, errors.New("the factory is nil")
	case c.PerNode < 0:
		return none, fmt.Errorf("PerNode %d: want a positive number, or 0 for the default", c.PerNode)
	case c.Group.Cluster != nil || len(c.Group.Paths) > 0:
		return none, errors.New("the router finds the workers by itself: leave Group.Cluster and Group.Paths empty")
	}
	if err := workpool.Register(n.System().Registry()); err != nil {
		return none, err
	}
	_, balancing := c.Logic.(router.Balancing)
	pools := workpool.Config{Name: name, ToFreeWorker: c.Logic == nil}
	nodes := workpool.Config{Name: name, ToFreeWorker: c.Logic == nil || balancing}
	nodes.Suspicion = suspicion.Of(n.System())
	if n.HasRole(role) {
		stop := &workersStop{cluster: n.cluster, sys: n.System(), name: name}
		pools.WasReady = fitness.Latch(n.cluster)
		pools.Attach = func(p workpool.Pool) { stop.pool = p }
		options := append([]router.Option{workersOption{workerDefaults(n.System()), pools}}, c.Options...)
		pool, err := router.PoolTyped(n.System(), name, cmp.Or(c.PerNode, 4), newWorker, c.Logic, options...)
		if err != nil {
			return none, err
		}
		if err := stop.addTasks(pool.PID()); err != nil {
			return none, err
		}
	}
	c.Group.Cluster, c.Group.Paths = n.cluster, []string{"/user/" + name}
	if role != "" {
		c.Group.Roles = append([]string{role}, c.Group.Roles...)
	}
	return clusterrouter.GroupTyped[M](n.System(), routerName(name), c.Group, c.Logic, workersOption{router.Nested{}, nodes})
}

// workerDefaults returns the options of a worker that [WorkersConfig].Options may override.
func workerDefaults(sys *actor.System) router.RouteeOptions {
	supervise := access.System(sys).Supervision.DefaultSupervision(restart.Backoff{Min: 10 * time.Millisecond, Max: 10 * time.Second})
	return router.RouteeOptions{supervise.(actor.SpawnOption), actor.ShedAsks(true)}
}

// workersOption adds the protocol of package workpool to an option of a router.
type workersOption struct {
	router.Option
	workpool.Config
}

func routerName(workers string) string { return workers + "-router" }
