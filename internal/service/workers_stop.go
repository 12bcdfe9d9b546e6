package service

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/await"
	"github.com/troupe-go/troupe/internal/clustered/suspicion"
	"github.com/troupe-go/troupe/internal/stopping/transit"
	"github.com/troupe-go/troupe/internal/workers/workpool"
	"github.com/troupe-go/troupe/router"
)

const (
	// workersCheckEvery is the interval at which a stopping node polls the backlog of its worker
	// pool, and polls the routers that still send it jobs.
	workersCheckEvery = 100 * time.Millisecond
	// forwardTime is the time that a stopping node reserves for sending its queued jobs to other
	// nodes.
	forwardTime = 500 * time.Millisecond
)

// WorkersStop implements the two shutdown tasks of a worker pool: workOff lets the workers finish
// their backlog, and finish stops the pool. See "When a node stops" at troupe.Workers. Its methods
// express points in time as durations since the beginning of the stop.
type WorkersStop struct {
	cluster *cluster.Cluster
	sys     *actor.System
	name    string
	pool    workpool.Pool

	siblings *nodePools
}

// nodePools coordinates the shutdown of all worker pools on one node. The jobs of one pool may
// create jobs for another, so an idle pool keeps watching its queue until all pools have been idle
// for allIdleFor.
type nodePools struct {
	count atomic.Int64
	// Number of worker pools that are still notifying their routers that this node is stopping.
	announcing atomic.Int64
	// When any worker pool of this node last had work, in nanoseconds since the node began to stop.
	lastBusy atomic.Int64
}

// allIdleFor is how long all worker pools of a stopping node must be idle before they count as
// finished. It spans two polls of each pool, so that a job in transit between pools isn't
// overlooked.
const allIdleFor = 2 * workersCheckEvery

func (p *nodePools) noteBusy(now time.Duration) { p.lastBusy.Store(int64(now)) }

// mayPassJobs reports whether one of the node's pools might still send jobs to another.
func (p *nodePools) mayPassJobs(now time.Duration) bool {
	return p.count.Load() > 1 && (p.announcing.Load() > 0 || now-time.Duration(p.lastBusy.Load()) < allIdleFor)
}

// NewWorkersStop returns the shutdown tasks for this node's pool of the named workers.
func NewWorkersStop(cl *cluster.Cluster, name string) *WorkersStop {
	return &WorkersStop{cluster: cl, sys: cl.System(), name: name}
}

// Attach receives the pool's handle when the pool starts; see [workpool.Config].
func (s *WorkersStop) Attach(p workpool.Pool) { s.pool = p }

// AddTasks registers the shutdown tasks, once the pool's actor has started.
func (s *WorkersStop) AddTasks(pool actor.PID) error {
	var err error
	if s.siblings, err = actor.Extension(s.sys, func(*actor.System) (*nodePools, error) { return &nodePools{}, nil }); err != nil {
		return err
	}
	if _, err = transit.AddStopTask(s.sys, actor.PhaseServiceRequestsDone, "work off the jobs of workers "+s.name, s.workOff); err != nil {
		return err
	}
	s.siblings.count.Add(1)
	finish := func(context.Context) error { return s.finish(pool) }
	_, err = transit.AddStopTask(s.sys, actor.PhaseClusterExiting, "finish the work of workers "+s.name, finish)
	return err
}

// workOff is the pool's first shutdown task. It diverts new jobs to other nodes, and delays the
// stop of this node's services and entities while the workers finish their backlog.
func (s *WorkersStop) workOff(context.Context) error {
	if s.isOutOfCluster() {
		return nil
	}
	s.announce()
	var progress workpool.WorkOff
	lastWaiting := s.elapsed()
	for !s.isOutOfCluster() {
		// Recompute the deadline each time, because Stop may be called with a deadline during the
		// stop.
		backlog, end := s.pool.Backlog(), s.workOffEnd()
		// If workOff returns before it is time to send the queue to other nodes, finish sends it.
		if backlog.Failing || end >= s.timeout() && s.elapsed() >= min(s.timeout(), latestStart(backlog, end)) {
			s.forwardQueue(false)
		}
		othersStay := s.pool.OthersStay(s.routerPath())
		waiting, busy := progress.Observe(backlog, othersStay)
		if waiting || !busy {
			lastWaiting = s.elapsed()
		}
		// Limit the wait for running jobs. A job may block until a service is closed, which happens
		// only in a later phase.
		busy = busy && s.elapsed() < lastWaiting+s.sys.PhaseTimeout(actor.PhaseServiceRequestsDone)
		if busy {
			s.siblings.noteBusy(s.elapsed())
		}
		if !busy && !s.siblings.mayPassJobs(s.elapsed()) || backlog.Failing || s.elapsed() >= end {
			break
		}
		if len(backlog.Busy) == 0 && !othersStay {
			progress = workpool.WorkOff{} // whatever another pool sends next is a new backlog
		}
		s.pause(end)
	}
	return nil
}

// announce notifies the routers that this node is stopping, and waits briefly until they have sent
// the jobs that they are holding back.
func (s *WorkersStop) announce() {
	s.siblings.announcing.Add(1)
	defer s.siblings.announcing.Add(-1)
	confirmed := s.pool.AnnounceStop()
	if s.cluster.Status() < membership.Leaving { // routers have already dropped a leaving node
		// Wait even if no time is left for the backlog. Otherwise nodes that stop together would
		// leave one after another, and the last of them would receive all waiting jobs.
		wait := access.System(s.sys).Budget.Allow(s.sys.Clock().Now(), workpool.StopWindow)
		await.Within(context.Background(), s.sys, confirmed, wait)
	}
	s.siblings.noteBusy(s.elapsed()) // count as busy until the backlog has been checked
}

// workOffEnd returns the deadline for the workers to finish their backlog in workOff, measured from
// the beginning of the stop. If the stop has a time limit, workOff and finish together use half of
// it, and leave the other half to the rest of the program. Without a limit, both tasks together fit
// into the 30 s that Kubernetes allows by default.
func (s *WorkersStop) workOffEnd() time.Duration {
	if limit := s.limit(); limit > 0 {
		return limit/2 - s.timeout()
	}
	return s.timeout()
}

// latestStart returns the last moment at which a worker of a stopping node should start a job that
// must be finished by end. It allows for the duration of a typical job, and for sending the
// remaining jobs to other nodes. Both end and the result are measured from the beginning of the
// stop.
func latestStart(b workpool.Backlog, end time.Duration) time.Duration {
	return end - forwardTime - b.Service
}

// finish is the pool's second shutdown task. It waits for the routers' last jobs, lets the workers
// or other nodes handle them, and then stops the pool.
func (s *WorkersStop) finish(pool actor.PID) error {
	s.awaitRouters()
	began := s.elapsed()
	s.emptyQueue()
	began = max(began, s.emptyMailboxes())
	// Sending jobs to other nodes may have used up the time, and even an idle pool needs a moment
	// to stop.
	rest := max(began+s.timeout()-s.elapsed(), workersCheckEvery)
	return transit.Within(s.sys, s.transferName(), rest, func(ctx context.Context) error {
		pool.Tell(actor.PoisonPill{})
		if err := transit.AwaitTermination(ctx, s.sys, pool); err != nil {
			return fmt.Errorf("the workers haven't finished their messages: %w; %s, and keep the timeout of phase %s above the longest job",
				err, workpool.StopAdvice, actor.PhaseClusterExiting)
		}
		return nil
	})
}

// emptyMailboxes waits, during the node's stop, for the workers to handle the jobs in their
// mailboxes, which can't be sent to other nodes. It gives up if the backlog stops shrinking, as
// when workers send themselves jobs.
//
// It also gives up at the deadline of workOff, the earlier shutdown task that waits for the
// workers. workOff may return before that deadline, so that jobs with a key are routed to other
// nodes sooner; emptyMailboxes uses the time that is left.
//
// shrankAt is the time at which the backlog last shrank, measured from the beginning of the stop,
// or 0 if it never did.
func (s *WorkersStop) emptyMailboxes() (shrankAt time.Duration) {
	began, smallest := s.elapsed(), s.pool.Backlog().LongestWaiting()
	for smallest > 1 && !s.isOutOfCluster() {
		end := min(s.workOffEnd(), max(began, shrankAt)+s.timeout())
		if s.elapsed() >= end {
			break
		}
		s.pause(end)
		if waiting := s.pool.Backlog().LongestWaiting(); waiting < smallest {
			smallest, shrankAt = waiting, s.elapsed()
		}
	}
	return shrankAt
}

// emptyQueue waits until the workers or other nodes have taken the jobs in the shared queue, or the
// time for starting jobs is over. It doesn't send jobs to other nodes early in the stop, because
// the other nodes may be about to stop too, and the last of them would be left with all the jobs.
func (s *WorkersStop) emptyQueue() {
	end := s.elapsed() + access.System(s.sys).Budget.Allow(s.sys.Clock().Now(), s.timeout())
	if limit := s.limit(); limit > 0 {
		end = min(end, limit)
	}
	for !s.isOutOfCluster() {
		backlog := s.pool.Backlog()
		lastChance := backlog.Failing || s.elapsed() >= latestStart(backlog, end)
		if lastChance || s.elapsed() >= s.timeout() {
			s.forwardQueue(lastChance)
		}
		if lastChance || backlog.Queued == 0 {
			return
		}
		s.pause(end)
	}
}

// forwardQueue sends the jobs in the pool's shared queue to other nodes, and waits for that
// transfer. lastChance is true if this node's workers can no longer be expected to finish them.
func (s *WorkersStop) forwardQueue(lastChance bool) {
	done, sent := s.pool.HandOver(s.routerPath(), lastChance)
	transit.Await(context.Background(), s.sys, transit.Transfer{What: s.transferName(), Done: done, Progress: sent, Finite: true})
}

// awaitRouters waits, for a limited time, until the routers on all reachable members have stopped
// sending jobs to this node's worker pool. It waits only if this node has the status Exiting.
func (s *WorkersStop) awaitRouters() {
	sys, view := s.sys, s.cluster.State()
	var routers []actor.PID
	avoided := avoidedMembers(s.cluster, view)
	for _, m := range view.Members() {
		if view.SelfMember().Status == membership.Exiting && m.Status != membership.Down && !avoided.Has(m.Node) {
			routers = append(routers, sys.RefOf(actor.Location{System: sys.Name(), Addr: m.Addr, UID: m.UID, Path: s.routerPath()}))
		}
	}
	var done atomic.Int64 // the number of routers that are no longer waited for
	arrivals := func() uint64 {
		if i := int(done.Load()); i < len(routers) {
			return access.Direct.Arrivals(routers[i])
		}
		return 0
	}
	transit.AwaitCall(sys, transit.Transfer{What: s.transferName(), Progress: arrivals}, func(ctx context.Context) {
		// Limit the number of pauses instead of the total time, because a router's reply may be
		// queued behind many jobs.
		pauses := transit.DefaultStall(sys, actor.PhaseClusterExiting) / workersCheckEvery
		for _, at := range routers {
			for ; pauses >= 0 && sendsHere(ctx, at); pauses-- {
				_ = await.Sleep(ctx, sys, workersCheckEvery) // if ctx is done, the next ask fails too
			}
			done.Add(1)
		}
	})
}

// avoidedMembers returns the members of view that count as unreachable for the routers of this node.
func avoidedMembers(cl *cluster.Cluster, view membership.View) suspicion.Set {
	return suspicion.Of(cl.System()).Current().Avoided(view, cl.Config().Heartbeat.MonitoredBy)
}

// sendsHere asks a router for its routees, and reports whether one of them is on this node.
func sendsHere(ctx context.Context, at actor.PID) bool {
	if _, err := actor.AskAs[actor.ActorIdentity](ctx, at, any(actor.Identify{})); err != nil {
		return false // a member without the router wouldn't know GetRoutees
	}
	routees, err := actor.Ask(ctx, at, router.GetRoutees{})
	return err == nil && slices.ContainsFunc(routees.Refs, actor.PID.IsLocal)
}

// isOutOfCluster reports whether the node is downed or isn't a member. Such a node must stop its
// entities without delay, because other nodes are about to start them.
func (s *WorkersStop) isOutOfCluster() bool {
	status := s.cluster.Status()
	return status == membership.Down || status == membership.Removed
}

// pause sleeps for the polling interval workersCheckEvery, but not beyond end, which is measured
// from the beginning of the node's stop.
func (s *WorkersStop) pause(end time.Duration) {
	// Can't fail with a background context.
	_ = await.Sleep(context.Background(), s.sys, min(workersCheckEvery, end-s.elapsed()))
}

func (s *WorkersStop) elapsed() time.Duration {
	now := s.sys.Clock().Now()
	began, _ := access.System(s.sys).Budget.Span(now)
	return now.Sub(began)
}

// limit returns the time limit of the node's whole stop, or 0 if there is none.
func (s *WorkersStop) limit() time.Duration {
	_, limit := access.System(s.sys).Budget.Span(s.sys.Clock().Now())
	return limit
}

// timeout returns the timeout of PhaseClusterExiting, 10 s by default. The deadlines of the pool's
// shutdown are derived from it.
func (s *WorkersStop) timeout() time.Duration { return s.sys.PhaseTimeout(actor.PhaseClusterExiting) }

func (s *WorkersStop) routerPath() string { return "/user/" + RouterName(s.name) }

func (s *WorkersStop) transferName() string { return "the messages of workers " + s.name }

// RouterName returns the name of the router that distributes the jobs of the named workers.
func RouterName(workers string) string { return workers + "-router" }
