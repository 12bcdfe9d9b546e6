package troupe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/restart"
	"github.com/troupe-go/troupe/internal/clustered/fitness"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/await"
	"github.com/troupe-go/troupe/internal/local/transit"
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
// When the node leaves, its workers finish the messages that were sent to them, within the timeout of
// [actor.PhaseClusterExiting]. If jobs wait for a free worker at that moment, the node's workers first go on taking
// jobs, for at most that timeout, half of the remaining stop budget, and a quarter of the time until the deadline of Stop.
// The workers take jobs only while their longest recent or running job would fit twice into the time for finishing.
// When the last node leaves, the nodes that still take jobs share the rest.
//
// With the default logic, a node that takes no more jobs works on its queue for the timeout of the phase, as long as an average job would
// end within the stop budget and before the deadline of Stop. The node hands the remaining jobs over to the nodes that stay. Those jobs may
// run after later messages of their sender. Keyed and stashed jobs stay with their worker. If no node stays, the workers go on while a
// job begins within each timeout of the phase: within the stop budget, half of the time until the deadline of Stop, and 2 minutes.
// One more timeout follows for finishing, which ends half a second before that budget or deadline.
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
//   - A node whose recent failure rate is 20 percentage points above another node's gets at most its equal share of each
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
//  1. Nodes that have been ready at least once and have a running worker.
//  2. Nodes that have never been ready. Such a node always uses its own workers too, except for keys, because its
//     readiness check may need them.
//  3. Nodes whose workers are starting.
//  4. Nodes whose connection has broken, or that have been silent for about a second. Keys stay on such a node until it
//     is unreachable.
//  5. Nodes none of whose workers can start. Their doctor reports the cause.
//
// If no worker can start anywhere, messages wait for a worker, and the error of an ask names the cause. Once the fault
// has lasted longer than an ask's timeout, the ask fails at once with [router.ErrNoRoutee].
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
	nodes.IsLeaving = func(pool actor.PID) bool { return isLeaving(n.cluster.State(), pool) }
	nodes.Suspicion = suspicion.Of(n.System())
	if n.HasRole(role) {
		pools.Proven, pools.Closing = fitness.Latch(n.cluster), &actor.Latch{}
		timeout := n.System().PhaseTimeout(actor.PhaseClusterExiting)
		pools.FinishTime = func() time.Duration { return min(timeout, timeForJobs(n.System())) }
		var backlog workpool.Backlog
		pools.Attach = func(b workpool.Backlog) { backlog = b }
		options := append([]router.Option{workersOption{workerDefaults(n.System()), pools}}, c.Options...)
		pool, err := router.PoolTyped(n.System(), name, cmp.Or(c.PerNode, 4), newWorker, c.Logic, options...)
		if err != nil {
			return none, err
		}
		finish := func(context.Context) error { return finishWorkers(n.cluster, pool.PID(), name, pools.Closing, backlog) }
		if _, err := transit.AddStopTask(n.System(), actor.PhaseClusterExiting, "finish the work of workers "+name, finish); err != nil {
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

// routerCheckEvery is how often a leaving node asks a router that still sends to its workers.
const routerCheckEvery = 100 * time.Millisecond

// finishWorkers waits until the routers of the reachable members have sent their last messages to this node. Then it
// stops the pool behind those messages. Routers with waiting jobs go on sending until closing opens. backlog may be nil.
func finishWorkers(cl *cluster.Cluster, pool actor.PID, name string, closing *actor.Latch, backlog workpool.Backlog) error {
	sys, view := cl.System(), cl.State()
	linger := min(sys.PhaseTimeout(actor.PhaseClusterExiting), timeForJobs(sys)/2)
	limit := sys.Clock().AfterFunc(linger, func() { closing.Open() })
	defer limit.Stop()
	routerPath := "/user/" + routerName(name)
	var routers []actor.PID
	for _, m := range view.Members() {
		if view.SelfMember().Status == membership.Exiting && m.Status != membership.Down && isReachable(view, m) {
			routers = append(routers, sys.RefOf(actor.Location{System: sys.Name(), Addr: m.Addr, UID: m.UID, Path: routerPath}))
		}
	}
	var done atomic.Int64 // routers
	arrivals := func() uint64 {
		if i := int(done.Load()); i < len(routers) {
			return actor.Arrivals(routers[i])
		}
		return 0
	}
	what := "the messages of workers " + name
	transit.AwaitCall(sys, transit.Transfer{What: what, Progress: arrivals}, func(ctx context.Context) {
		pauses := (linger + transit.Patience(sys, actor.PhaseClusterExiting)) / routerCheckEvery // an answer that comes behind other data takes longer
		for _, at := range routers {
			for ; pauses >= 0 && sendsHere(ctx, at); pauses-- {
				_ = await.Sleep(ctx, sys, routerCheckEvery) // the next ask fails too
			}
			done.Add(1)
		}
	})
	began := sys.Clock().Now()
	if backlog != nil && view.SelfMember().Status == membership.Exiting {
		clearBacklog(sys, backlog, routerPath, what)
	}
	closing.Open()
	return transit.Within(sys, what, timeForFinishing(sys, began), func(ctx context.Context) error {
		pool.Tell(actor.PoisonPill{})
		if err := transit.AwaitTermination(ctx, sys, pool); err != nil {
			return fmt.Errorf("the workers haven't finished their messages: %w", err)
		}
		return nil
	})
}

// handOverTime is the part of a stop's time limit that remains for handing jobs over.
const handOverTime = 500 * time.Millisecond

// clearBacklog lets a leaving pool start the waiting jobs that fit into its time, and hands only the rest over, because the other nodes
// may stop or fail too. Jobs that no node takes run here, until only the time for finishing remains.
func clearBacklog(sys *actor.System, backlog workpool.Backlog, routerPath, what string) {
	timeout := sys.PhaseTimeout(actor.PhaseClusterExiting)
	began := sys.Clock().Now()
	end := began.Add(timeForJobs(sys) - timeout)
	limit := timeLeft(sys, 2*timeout+handOverTime) - handOverTime // a timeout for starting jobs, and a timeout for finishing
	nextJobFits := func(load workpool.Load) bool {
		elapsed := sys.Clock().Now().Sub(began)
		return elapsed < timeout && load.JobTime <= min(timeout, limit-elapsed)
	}
	started := func() uint64 {
		_, load := backlog.State()
		return load.Started
	}
	workThenHandOver := func(continues func(workpool.Load) bool) {
		isDone := func() bool {
			f, load := backlog.State()
			return load.Waiting == 0 || f.State == workpool.Failing || !continues(load)
		}
		transit.Await(context.Background(), sys, transit.Transfer{What: what, IsDone: isDone, Progress: started, Stall: timeout})
		done, sent := backlog.HandOver(routerPath)
		transit.Await(context.Background(), sys, transit.Transfer{What: what, Done: done, Progress: sent, Finite: true})
	}
	workThenHandOver(nextJobFits)
	workThenHandOver(func(workpool.Load) bool { return sys.Clock().Now().Before(end) })
}

// timeForFinishing returns how long a stop still waits for a pool that has worked on its backlog since some time. The pool gets at least
// the phase's timeout in all, and more only if the later phases can still meet the stop's time limit.
func timeForFinishing(sys *actor.System, since time.Time) time.Duration {
	timeout := sys.PhaseTimeout(actor.PhaseClusterExiting)
	unused := timeout - sys.Clock().Now().Sub(since)
	return max(unused, timeLeft(sys, timeout+handOverTime)-handOverTime, time.Millisecond)
}

// timeLeft returns as much of wanted as the stop budget and the deadline of Stop's caller allow.
func timeLeft(sys *actor.System, wanted time.Duration) time.Duration {
	b, now := access.System(sys).Budget, sys.Clock().Now()
	return min(b.Allow(now, wanted), cmp.Or(b.UntilDeadline(now), wanted))
}

// timeForJobs returns how long a stopping node may spend on jobs that it hasn't taken yet. Half of the time until the deadline
// of Stop's caller remains for the later phases.
func timeForJobs(sys *actor.System) time.Duration {
	b := access.System(sys).Budget
	if left := b.UntilDeadline(sys.Clock().Now()); left > 0 {
		return min(transit.Remaining(sys), left/2)
	}
	return transit.Remaining(sys)
}

func isReachable(view membership.View, m membership.Member) bool {
	return !slices.ContainsFunc(view.Unreachable(), func(u membership.Member) bool { return u.Node == m.Node })
}

// isLeaving reports whether the node of a pool is leaving gracefully, and is reachable.
func isLeaving(view membership.View, pool actor.PID) bool {
	at := pool.Location()
	return slices.ContainsFunc(view.Members(), func(m membership.Member) bool {
		leaves := m.Status == membership.Leaving || m.Status == membership.Exiting
		return leaves && m.Addr == at.Addr && m.UID == at.UID && isReachable(view, m)
	})
}

// sendsHere reports whether a router says that it has a routee on this node.
func sendsHere(ctx context.Context, at actor.PID) bool {
	if _, err := actor.AskAs[actor.ActorIdentity](ctx, at, any(actor.Identify{})); err != nil {
		return false // a member without the router wouldn't know the next message
	}
	routees, err := actor.Ask(ctx, at, router.GetRoutees{})
	return err == nil && slices.ContainsFunc(routees.Refs, actor.PID.IsLocal)
}
