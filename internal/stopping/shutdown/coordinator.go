package shutdown

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Phase holds the settings of one shutdown phase; see actor.PhaseConfig.
type Phase struct {
	Timeout time.Duration
	// Reserve is the time that earlier phases leave for this phase.
	Reserve          time.Duration
	Disabled, Strict bool
}

// Config describes the shutdown of a system.
type Config struct {
	// Order lists the names of all phases in the order in which they run, as computed by [Order].
	Order []string
	// Describe returns the settings of a phase.
	Describe func(name string) Phase
	// StopBudget is the total time for the shutdown, and StopTimeout the time for stopping the
	// actors. Both are copied from actor.Config.
	StopBudget, StopTimeout time.Duration
}

// These parts of the stop budget are reserved for the work after the last phase: stopping the
// actors, and closing the stores.
const (
	actorsReserve = time.Second
	// StoresReserve is the time reserved for the program to close its stores after
	// actor.System.Stop has returned.
	StoresReserve = time.Second
)

// Coordinator runs the shutdown phases of one actor system in order, and then stops its actors. It
// is safe for concurrent use.
type Coordinator struct {
	sys      System
	cfg      Config
	budget   *Budget
	held     Latch // opens when a call of Hold first blocks the shutdown
	finished Latch // opens when the last phase has finished

	mu      sync.Mutex             // guards the fields below
	tasks   map[string][]*stopTask // tasks that haven't started yet, by phase name
	past    map[string]bool
	begun   bool
	reason  string
	failure error
	holds   []hold
}

// New returns a shutdown coordinator for sys. The shutdown doesn't start until [Coordinator.Begin]
// or [Coordinator.BeginAt] is called.
func New(sys System, cfg Config) *Coordinator {
	return &Coordinator{
		sys: sys, cfg: cfg, budget: &Budget{}, held: sys.NewLatch(), finished: sys.NewLatch(),
		tasks: map[string][]*stopTask{}, past: map[string]bool{},
	}
}

// Budget returns the budget that the phases share.
func (c *Coordinator) Budget() *Budget { return c.budget }

// Has reports whether a phase exists.
func (c *Coordinator) Has(phase string) bool { return slices.Contains(c.cfg.Order, phase) }

type stopTask struct {
	shutdown *Coordinator
	phase    string
	name     string
	run      func(context.Context) error
}

// cancel removes the task if it hasn't started, and reports whether it did.
func (t *stopTask) cancel() bool {
	c := t.shutdown
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.Index(c.tasks[t.phase], t)
	if i < 0 {
		return false
	}
	c.tasks[t.phase] = slices.Delete(slices.Clone(c.tasks[t.phase]), i, i+1)
	return true
}

// Add registers run as a task in phase, which must exist. added is false if the phase has already
// begun. cancel removes the task unless it has started, and reports whether it did.
func (c *Coordinator) Add(phase, name string, run func(context.Context) error) (cancel func() bool, added bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.past[phase] {
		return nil, false
	}
	t := &stopTask{shutdown: c, phase: phase, name: name, run: run}
	c.tasks[phase] = append(c.tasks[phase], t)
	return t.cancel, true
}

// Begin runs the phases in the background, and then stops the actors. It returns false if the
// shutdown has begun before.
func (c *Coordinator) Begin(reason string) bool { return c.BeginAt(c.cfg.Order[0], reason) }

// BeginAt is like [Coordinator.Begin], but skips all phases before the phase named from, which must
// exist.
func (c *Coordinator) BeginAt(from, reason string) bool {
	order := c.cfg.Order[slices.Index(c.cfg.Order, from):]
	c.mu.Lock()
	if c.begun {
		c.mu.Unlock()
		return false
	}
	c.begun, c.reason = true, reason
	c.budget.Begin(c.sys.Now(), c.cfg.StopBudget, c.reserveFor(order))
	c.mu.Unlock()
	c.sys.Log().Info().Str("reason", reason).Msg("system is stopping")
	c.sys.Go(func() {
		for _, p := range order {
			err := c.runPhase(p)
			c.awaitHolds()
			if err != nil {
				c.fail(err)
				break
			}
		}
		c.budget.Enter(Stage{Timeout: c.cfg.StopTimeout, Reserve: actorsReserve, Later: StoresReserve})
		c.finished.Open()
		c.sys.StopActors()
	})
	return true
}

// OnFinished registers f to be called when the last phase has finished. f must not block.
func (c *Coordinator) OnFinished(f func()) { c.finished.Notify(f) }

func (c *Coordinator) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failure = err
}

// Status is the progress of a shutdown.
type Status struct {
	Begun  bool
	Reason string
	// Failure is the error of a phase with Strict set, which caused the remaining phases to be
	// skipped. It is nil if no such phase has failed.
	Failure error
}

// Status returns the current progress.
func (c *Coordinator) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Status{Begun: c.begun, Reason: c.reason, Failure: c.failure}
}

// reserveFor returns the total time to reserve for the given phases, for stopping the actors, and
// for closing the stores. Phases that are disabled or have no tasks need no time. The caller holds
// c.mu.
func (c *Coordinator) reserveFor(phases []string) time.Duration {
	sum := actorsReserve + StoresReserve
	for _, p := range phases {
		if phase := c.cfg.Describe(p); len(c.tasks[p]) > 0 && !phase.Disabled {
			sum += phase.Reserve
		}
	}
	return sum
}

// stageOf returns the timeout and the reserved times of phase p, in the form that the stop budget
// uses. The caller holds c.mu.
func (c *Coordinator) stageOf(p string) Stage {
	phase := c.cfg.Describe(p)
	later := c.cfg.Order[slices.Index(c.cfg.Order, p)+1:]
	return Stage{Name: p, Timeout: phase.Timeout, Reserve: phase.Reserve, Later: c.reserveFor(later)}
}
