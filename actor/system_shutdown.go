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
	// the stop take longer if they don't.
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
	order []Phase // order and cfg are set when the system starts
	cfg   map[Phase]PhaseConfig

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
// [System.Stop] waits for half a minute, and then returns an error with why. The system still
// runs, and only the end of the process ends the work.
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

// runPhase runs the tasks of a phase and waits for them until the phase's timeout. It
// returns an error only if the phase is strict.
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
	d.mu.Unlock()
	if len(tasks) == 0 {
		return nil
	}
	if cfg.Disabled {
		s.Log().Info().Str("phase", string(p)).Int("tasks", len(tasks)).Msg("shutdown phase is disabled")
		return nil
	}
	r := &phaseRun{errs: make([]error, len(tasks))}
	r.left.Store(int32(len(tasks)))
	ctx := ending.WithDeadline(s.clock.Now().Add(cfg.timeout(p)))
	defer ctx.End(context.Canceled)
	limit := s.clock.AfterFunc(cfg.timeout(p), func() {
		ctx.End(fmt.Errorf("phase %s: %w", p, timedOut(cfg.timeout(p))))
		r.over.Open()
	})
	defer limit.Stop()
	for i, t := range tasks {
		s.exec.Go(func() {
			err := callback.ErrGoexit
			defer func() { // also runs if the task calls runtime.Goexit
				r.done(i, err)
				if err != nil {
					s.Log().Warn().Str("phase", string(p)).Str("task", t.name).Err(err).Msg("shutdown task failed")
				}
				if r.left.Add(-1) == 0 {
					r.over.Open()
				}
			}()
			_, err = contained(func() (struct{}, error) { return struct{}{}, t.run(ctx) })
		})
	}
	s.exec.Wait(&r.over)
	err := r.result()
	if n := r.left.Load(); n > 0 {
		s.Log().Warn().Str("phase", string(p)).Int32("tasks", n).Msg("shutdown phase took too long; going on")
		err = errors.Join(err, fmt.Errorf("%d tasks: %w", n, timedOut(cfg.timeout(p))))
	}
	if err != nil && cfg.Strict {
		return fmt.Errorf("shutdown phase %s: %w", p, err)
	}
	return nil
}

// phaseRun tracks the running tasks of one phase.
type phaseRun struct {
	left atomic.Int32
	over Latch

	mu   sync.Mutex
	errs []error
}

func (r *phaseRun) done(i int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.errs[i] = err
}

func (r *phaseRun) result() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return errors.Join(r.errs...)
}
