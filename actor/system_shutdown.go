package actor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/internal/stopping/shutdown"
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
	// Strict aborts the remaining phases if a task of this phase fails or times out. The tasks of
	// later phases then don't run, the actors stop, and [System.Stop] returns the error. Without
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

// reserve returns how much of the stop budget the earlier phases must leave for p. That is enough
// for a healthy node without a backlog.
func (p Phase) reserve() time.Duration {
	switch p {
	case PhaseClusterLeave:
		return 3 * time.Second
	case PhaseClusterShardingRegion, PhaseClusterExiting, PhaseClusterExitingDone:
		return 2 * time.Second
	}
	return 250 * time.Millisecond
}

// phaseOrder checks the configuration, and returns all phases in the order in which they run.
func phaseOrder(cfg map[Phase]PhaseConfig) ([]Phase, error) {
	after := map[Phase][]Phase{}
	for _, p := range slices.Sorted(maps.Keys(cfg)) {
		if p == "" {
			return nil, errors.New("shutdown: a phase needs a name")
		}
		if cfg[p].Timeout < 0 {
			return nil, fmt.Errorf("shutdown: the Timeout of phase %q must not be negative", p)
		}
		after[p] = cfg[p].After
	}
	return shutdown.Order(phases, after)
}

// newShutdown returns the coordinator of the phases.
func (s *System) newShutdown(order []Phase) *shutdown.Coordinator {
	describe := func(name string) shutdown.Phase {
		p := Phase(name)
		cfg := s.config.Shutdown[p]
		return shutdown.Phase{Timeout: cfg.timeout(p), Reserve: p.reserve(), Disabled: cfg.Disabled, Strict: cfg.Strict}
	}
	cfg := shutdown.Config{Describe: describe, StopBudget: s.config.StopBudget, StopTimeout: s.stopTimeout}
	for _, p := range order {
		cfg.Order = append(cfg.Order, string(p))
	}
	return shutdown.New(stoppingSystem{s}, cfg)
}

// stoppingSystem gives package shutdown access to the actor system's clock, log and executor, and
// lets it stop the actors. It implements shutdown.System.
type stoppingSystem struct{ sys *System }

func (s stoppingSystem) Log() *zerolog.Logger             { return s.sys.Log() }
func (s stoppingSystem) Now() time.Time                   { return s.sys.clock.Now() }
func (s stoppingSystem) Go(f func())                      { s.sys.exec.Go(f) }
func (stoppingSystem) NewLatch() shutdown.Latch           { return &Latch{} }
func (s stoppingSystem) Wait(l shutdown.Latch)            { s.sys.exec.Wait(l.(*Latch)) }
func (stoppingSystem) TimedOut(after time.Duration) error { return timedOut(after) }
func (s stoppingSystem) StopActors()                      { s.sys.user.signal(signal{kind: signalStop}) }

func (s stoppingSystem) AfterFunc(d time.Duration, f func()) shutdown.Timer {
	return s.sys.clock.AfterFunc(d, f)
}

func (stoppingSystem) Contain(f func() error) error {
	_, err := contained(func() (struct{}, error) { return struct{}{}, f() })
	return err
}

// PhaseTimeout returns how long the tasks of a shutdown phase may take.
func (s *System) PhaseTimeout(p Phase) time.Duration { return s.config.Shutdown[p].timeout(p) }

// OnStop adds a task to phase p of the coordinated shutdown. It is like [System.AddStopTask], but
// returns no function for removing the task.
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
	if name == "" || task == nil {
		return nil, fmt.Errorf("shutdown task in phase %q: it needs a name and a function", p)
	}
	if !s.shutdown.Has(string(p)) {
		return nil, fmt.Errorf("shutdown task %q: unknown phase %q", name, p)
	}
	cancel, added := s.shutdown.Add(string(p), name, task)
	if !added {
		return nil, fmt.Errorf("shutdown task %q: phase %q has begun: %w", name, p, ErrStopped)
	}
	return cancel, nil
}

// BeginStop begins to stop the system like [System.Stop], but doesn't wait. The reason is
// logged. Only the first call has an effect; BeginStop reports whether it was the first.
func (s *System) BeginStop(reason string) bool { return s.shutdown.Begin(reason) }

// BeginStopAt is like [System.BeginStop], but starts the shutdown at the phase from and skips the
// earlier phases. It returns an error for an unknown phase.
func (s *System) BeginStopAt(from Phase, reason string) (bool, error) {
	if !s.shutdown.Has(string(from)) {
		return false, fmt.Errorf("begin shutdown: unknown phase %q", from)
	}
	return s.shutdown.BeginAt(string(from), reason), nil
}

// HoldStop keeps the shutdown in its current phase until the latch over opens, however long that
// takes. Call it in a shutdown task when work can't be stopped, such as an actor that doesn't
// return from Receive, and another node would duplicate that work if this node left the cluster.
// why describes the work. If over is nil, HoldStop does nothing.
//
// [System.Stop] waits for half a minute, or until Config.StopBudget is used up, and then returns an
// error that contains why. The system keeps running, and only exiting the process stops the work.
func (s *System) HoldStop(over *Latch, why string) {
	if over != nil {
		s.shutdown.Hold(over, why)
	}
}

// StopReason returns why the system is stopping or has stopped. It is empty while the
// system is running. The program can choose its exit code by it.
func (s *System) StopReason() string { return s.shutdown.Status().Reason }

// Stopping reports whether the system is stopping or has stopped.
func (s *System) Stopping() bool { return s.shutdown.Status().Begun }
