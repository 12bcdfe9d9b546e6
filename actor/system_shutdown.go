package actor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/internal/base/budget"
	"github.com/troupe-go/troupe/internal/base/callback"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// Phase is a step of the coordinated shutdown. The phases run in the order in which they
// are listed here; the tasks of one phase run concurrently.
type Phase string

// The phases. First the node's services stop accepting work, then the node hands over its
// work in the cluster and leaves, and at last the actors stop.
const (
	PhaseBeforeServiceUnbind   Phase = "before-service-unbind"
	PhaseServiceUnbind         Phase = "service-unbind"
	PhaseServiceRequestsDone   Phase = "service-requests-done"
	PhaseServiceStop           Phase = "service-stop"
	PhaseBeforeClusterShutdown Phase = "before-cluster-shutdown"
	PhaseClusterShardingRegion Phase = "cluster-sharding-shutdown-region"
	PhaseClusterLeave          Phase = "cluster-leave"
	PhaseClusterExiting        Phase = "cluster-exiting"
	PhaseClusterExitingDone    Phase = "cluster-exiting-done"
	PhaseClusterShutdown       Phase = "cluster-shutdown"
	PhaseBeforeSystemTerminate Phase = "before-actor-system-terminate"
	PhaseActorSystemTerminate  Phase = "actor-system-terminate"
)

var phases = []Phase{
	PhaseBeforeServiceUnbind, PhaseServiceUnbind, PhaseServiceRequestsDone, PhaseServiceStop,
	PhaseBeforeClusterShutdown, PhaseClusterShardingRegion, PhaseClusterLeave, PhaseClusterExiting,
	PhaseClusterExitingDone, PhaseClusterShutdown, PhaseBeforeSystemTerminate, PhaseActorSystemTerminate,
}

// PhaseConfig changes a phase of the coordinated shutdown or adds one. The zero value
// changes nothing.
type PhaseConfig struct {
	// Timeout is how long the tasks of the phase may take before the next phase begins.
	// Default 5 s, or 10 s for the phases that move shards, that wait for the cluster,
	// and the last one. A longer timeout gives tasks more time to finish, but also makes
	// the stop take longer if they don't. Config.StopBudget may shorten the timeout.
	Timeout time.Duration
	// Disabled skips the tasks of the phase.
	Disabled bool
	// Strict ends the phases when a task fails or takes too long: the tasks of later
	// phases don't run, the actors stop, and [System.Stop] returns the error. Without
	// Strict the failure is only logged.
	Strict bool
	// After names phases that must run before this one, in addition to the built-in
	// order. It determines the place of a phase that you add.
	After []Phase
}

func (c PhaseConfig) timeout(p Phase) time.Duration {
	switch p {
	case PhaseClusterShardingRegion, PhaseClusterExiting, PhaseActorSystemTerminate:
		return cmp.Or(c.Timeout, 10*time.Second)
	}
	return cmp.Or(c.Timeout, 5*time.Second)
}

// phaseOrder returns all phases in the order in which they run: the built-in ones in
// their own order, and each added one as early as possible. It fails if a phase depends
// on an unknown one or if there is a cycle.
func phaseOrder(cfg map[Phase]PhaseConfig) ([]Phase, error) {
	all := slices.Clone(phases)
	for _, p := range slices.Sorted(maps.Keys(cfg)) {
		if p == "" {
			return nil, errors.New("shutdown: a phase needs a name")
		}
		if cfg[p].Timeout < 0 {
			return nil, fmt.Errorf("shutdown: the Timeout of phase %q must not be negative", p)
		}
		if !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	before := map[Phase][]Phase{}
	for i, p := range all {
		before[p] = slices.Clone(cfg[p].After)
		if 0 < i && i < len(phases) {
			before[p] = append(before[p], all[i-1])
		}
		for _, q := range before[p] {
			if !slices.Contains(all, q) {
				return nil, fmt.Errorf("shutdown: phase %q comes after %q, which is not a phase", p, q)
			}
		}
	}
	var order []Phase
	for len(order) < len(all) {
		// Added phases come first among those that are ready, so that no later built-in
		// phase runs before them.
		next := slices.IndexFunc(slices.Concat(all[len(phases):], phases), func(p Phase) bool {
			return !slices.Contains(order, p) && !slices.ContainsFunc(before[p], func(q Phase) bool { return !slices.Contains(order, q) })
		})
		if next < 0 {
			return nil, errors.New("shutdown: the phases depend on each other in a circle")
		}
		order = append(order, slices.Concat(all[len(phases):], phases)[next])
	}
	return order, nil
}

type shutdown struct {
	order  []Phase // order, cfg and budget are set when the system starts
	cfg    map[Phase]PhaseConfig
	budget *budget.Budget

	mu       sync.Mutex // guards the fields below
	tasks    map[Phase][]*stopTask
	past     map[Phase]bool
	begun    bool
	reason   string
	failure  error
	holds    []hold
	held     Latch // the shutdown has waited for a hold
	finished Latch // all phases have run
}

// hold is a reason why the shutdown can't go on.
type hold struct {
	over *Latch
	why  string
}

// holdMax is how long [System.Stop] waits for a hold.
const holdMax = 30 * time.Second

type stopTask struct {
	shutdown *shutdown
	phase    Phase
	name     string
	run      func(context.Context) error
}

// cancel removes the task if it hasn't started, and reports whether it did.
func (t *stopTask) cancel() bool {
	d := t.shutdown
	d.mu.Lock()
	defer d.mu.Unlock()
	i := slices.Index(d.tasks[t.phase], t)
	if i < 0 {
		return false
	}
	d.tasks[t.phase] = slices.Delete(slices.Clone(d.tasks[t.phase]), i, i+1)
	return true
}

// PhaseTimeout returns how long the tasks of a shutdown phase may take.
func (s *System) PhaseTimeout(p Phase) time.Duration { return s.shutdown.cfg[p].timeout(p) }

// OnStop is [System.AddStopTask] for tasks that are never cancelled.
func (s *System) OnStop(p Phase, name string, task func(context.Context) error) error {
	_, err := s.AddStopTask(p, name, task)
	return err
}

// AddStopTask adds a task to a phase of the coordinated shutdown. The tasks of a phase
// run concurrently. The deadline of the task's context is the end of the phase's time. An error is
// logged, and the shutdown continues unless the phase is strict. To stop an actor in a
// certain phase, call [GracefulStop] in the task.
//
// AddStopTask fails for an unknown phase or an empty name, and with [ErrStopped] if the
// phase has already begun. cancel removes the task; it returns false if the task has
// already started.
func (s *System) AddStopTask(p Phase, name string, task func(context.Context) error) (cancel func() bool, err error) {
	d := &s.shutdown
	if name == "" || task == nil {
		return nil, fmt.Errorf("shutdown task in phase %q: it needs a name and a function", p)
	}
	if !slices.Contains(d.order, p) {
		return nil, fmt.Errorf("shutdown task %q: unknown phase %q", name, p)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.past[p] {
		return nil, fmt.Errorf("shutdown task %q: phase %q has begun: %w", name, p, ErrStopped)
	}
	if d.tasks == nil {
		d.tasks = map[Phase][]*stopTask{}
	}
	t := &stopTask{shutdown: d, phase: p, name: name, run: task}
	d.tasks[p] = append(d.tasks[p], t)
	return t.cancel, nil
}

// BeginStop begins to stop the system like [System.Stop], but doesn't wait. The reason is
// logged. Only the first call has an effect; BeginStop reports whether it was the first.
func (s *System) BeginStop(reason string) bool { return s.beginStop(reason, s.shutdown.order) }

// BeginStopAt is [System.BeginStop] that skips the phases before from. It fails for an
// unknown phase.
func (s *System) BeginStopAt(from Phase, reason string) (bool, error) {
	i := slices.Index(s.shutdown.order, from)
	if i < 0 {
		return false, fmt.Errorf("begin shutdown: unknown phase %q", from)
	}
	return s.beginStop(reason, s.shutdown.order[i:]), nil
}

func (s *System) beginStop(reason string, order []Phase) bool {
	d := &s.shutdown
	d.mu.Lock()
	if d.begun {
		d.mu.Unlock()
		return false
	}
	d.begun, d.reason = true, reason
	d.budget.Begin(s.clock.Now(), s.config.StopBudget, d.reserveFor(order))
	d.mu.Unlock()
	s.Log().Info().Str("reason", reason).Msg("system is stopping")
	s.exec.Go(func() {
		for _, p := range order {
			err := s.runPhase(p)
			s.awaitHolds()
			if err != nil {
				d.fail(err)
				break
			}
		}
		d.budget.Enter(budget.Stage{Timeout: s.stopTimeout, Reserve: actorsReserve, Later: storesReserve})
		d.finished.Open()
		s.user.signal(signal{kind: signalStop})
	})
	return true
}

// HoldStop keeps the shutdown in its current phase until over opens, however long that takes.
// It is for work that can't be stopped, and that another node would begin to do as well if
// this one left, such as that of an actor that doesn't return from Receive. why names the
// work. Call HoldStop in a task of the shutdown.
//
// [System.Stop] waits for half a minute, or until Config.StopBudget is used up, and then returns
// an error with why. The system still runs, and only the end of the process ends the work.
func (s *System) HoldStop(over *Latch, why string) {
	d := &s.shutdown
	d.mu.Lock()
	defer d.mu.Unlock()
	d.holds = append(d.holds, hold{over, why})
}

// holding returns the first hold that isn't over; false if there is none.
func (d *shutdown) holding() (hold, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := slices.IndexFunc(d.holds, func(h hold) bool { return !h.over.IsOpen() })
	if i < 0 {
		return hold{}, false
	}
	return d.holds[i], true
}

// holdCount returns how many holds there have been.
func (d *shutdown) holdCount() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.holds)
}

// awaitHolds waits until nothing keeps the shutdown in its phase.
func (s *System) awaitHolds() {
	for {
		h, is := s.shutdown.holding()
		if !is {
			return
		}
		s.Log().Error().Str("why", h.why).Msg("the shutdown can't go on; it waits until that is over, or the process ends")
		s.shutdown.held.Open()
		s.exec.Wait(h.over)
	}
}

func (d *shutdown) fail(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failure = err
}

// failed returns the error of the strict phase that ended the shutdown phases early, or
// nil.
func (d *shutdown) failed() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.failure
}

// StopReason returns why the system is stopping or has stopped. It is empty while the
// system is running. The program can choose its exit code by it.
func (s *System) StopReason() string {
	s.shutdown.mu.Lock()
	defer s.shutdown.mu.Unlock()
	return s.shutdown.reason
}

// Stopping reports whether the system is stopping or has stopped.
func (s *System) Stopping() bool {
	s.shutdown.mu.Lock()
	defer s.shutdown.mu.Unlock()
	return s.shutdown.begun
}

// runPhase runs the tasks of a phase and waits for them until the phase's timeout, or as much of
// the timeout as the budget allows. It waits for self-limited tasks until they return. It returns
// an error only if the phase is strict.
func (s *System) runPhase(p Phase) error {
	d := &s.shutdown
	cfg := d.cfg[p]
	d.mu.Lock()
	tasks := d.tasks[p]
	delete(d.tasks, p)
	if d.past == nil {
		d.past = map[Phase]bool{}
	}
	d.past[p] = true
	stage := d.stageOf(p)
	d.mu.Unlock()
	if len(tasks) == 0 {
		return nil
	}
	if cfg.Disabled {
		s.Log().Info().Str("phase", string(p)).Int("tasks", len(tasks)).Msg("shutdown phase is disabled")
		return nil
	}
	now := s.clock.Now()
	d.budget.Enter(stage)
	timeout := d.budget.Allow(now, stage.Timeout)
	r := d.newPhaseRun(tasks)
	ctx := ending.WithDeadline(now.Add(timeout))
	defer ctx.End(context.Canceled)
	limit := s.clock.AfterFunc(timeout, func() {
		if timeout < stage.Timeout {
			r.noteCutOff(d.budget)
		}
		ctx.End(fmt.Errorf("phase %s: %w", p, timedOut(timeout)))
		r.over.Open()
	})
	defer limit.Stop()
	for _, t := range r.tasks {
		s.exec.Go(func() { s.runStopTask(ctx, r, t) })
	}
	s.exec.Wait(&r.over)
	for _, t := range r.tasks {
		if t.selfLimited {
			s.exec.Wait(&t.returned)
		}
	}
	unfinished, err := r.result()
	if unfinished > 0 {
		s.Log().Warn().Str("phase", string(p)).Int("tasks", unfinished).Msg("shutdown phase took too long; going on")
		err = errors.Join(err, fmt.Errorf("%d tasks: %w", unfinished, timedOut(timeout)))
	}
	if err != nil && cfg.Strict {
		return fmt.Errorf("shutdown phase %s: %w", p, err)
	}
	return nil
}

func (s *System) runStopTask(ctx context.Context, r *phaseRun, t *taskRun) {
	t.err = callback.ErrGoexit
	defer func() { // also runs if the task calls runtime.Goexit
		if t.err != nil {
			s.Log().Warn().Str("phase", string(t.phase)).Str("task", t.name).Err(t.err).Msg("shutdown task failed")
		}
		t.returned.Open()
		if r.left.Add(-1) == 0 {
			r.over.Open()
		}
	}()
	_, t.err = contained(func() (struct{}, error) { return struct{}{}, t.run(ctx) })
}

// phaseRun tracks the running tasks of one phase.
type phaseRun struct {
	tasks []*taskRun
	left  atomic.Int32
	over  Latch // all tasks have returned, or the time is up
}

// taskRun is a task of a phase that has begun.
type taskRun struct {
	*stopTask
	selfLimited bool
	returned    Latch
	err         error // valid once returned is open
}

func (d *shutdown) newPhaseRun(tasks []*stopTask) *phaseRun {
	r := &phaseRun{}
	for _, t := range tasks {
		selfLimited := d.budget.IsSelfLimited(budget.Task{Stage: string(t.phase), Name: t.name})
		r.tasks = append(r.tasks, &taskRun{stopTask: t, selfLimited: selfLimited})
	}
	r.left.Store(int32(len(tasks)))
	return r
}

// noteCutOff records the tasks that the end of a shortened phase interrupts.
func (r *phaseRun) noteCutOff(b *budget.Budget) {
	for _, t := range r.tasks {
		if !t.selfLimited && !t.returned.IsOpen() {
			b.NoteCutOff(fmt.Sprintf("the task %q", t.name))
		}
	}
}

// result returns how many tasks still run, and the errors of the others.
func (r *phaseRun) result() (unfinished int, err error) {
	var errs []error
	for _, t := range r.tasks {
		if t.returned.IsOpen() {
			errs = append(errs, t.err)
		} else {
			unfinished++
		}
	}
	return unfinished, errors.Join(errs...)
}
