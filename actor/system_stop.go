package actor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/stopping/shutdown"
)

// Stop stops the system in order: it runs the phases of the coordinated shutdown, stops the actors
// below /user, children before parents, and then those below /system. Stopping twice is allowed.
// Don't call Stop inside Receive; use [System.BeginStop] there.
//
// Stop blocks until all actors have stopped, ctx is done, Config.StopBudget is used up, or
// Config.StopTimeout has passed after the last phase. In the last three cases the error names the
// actors that are still running. Stop also returns an error if [System.HoldStop] delays the
// shutdown for too long, or if a strict phase fails. When ctx is done, only the call returns; the
// shutdown continues.
//
// A phase may exceed its timeout while messages are still being transferred between this node and
// others. Config.StopBudget cuts such a transfer short, early enough for the node to leave its
// cluster. Without a StopBudget, the transfer may take about two minutes, or until the deadline of
// ctx if that is later. If work was cut off, Stop returns an [ErrTimeout] that names it. That includes
// messages of reliable delivery that are neither confirmed nor stored.
func (s *System) Stop(ctx context.Context) error {
	d := s.shutdown
	deadline, limited := ctx.Deadline()
	if limited {
		withdraw := d.Budget().AddDeadline(deadline)
		defer withdraw()
	}
	s.BeginStop("stop")
	err := s.awaitStop(ctx)
	cutOff := d.Budget().CutOff()
	if len(cutOff) == 0 {
		return err
	}
	return errors.Join(err, fmt.Errorf("stop system %s: %w: this work was cut off: %s; give the stop more time with Config.StopBudget",
		s.name, ErrTimeout, strings.Join(cutOff, ", ")))
}

// awaitStop waits until the running shutdown has finished or run out of time, and returns the error
// for [System.Stop].
func (s *System) awaitStop(ctx context.Context) error {
	d := s.shutdown
	var ended Latch
	endAfter := func(timeout time.Duration) {
		limit := s.clock.AfterFunc(timeout, func() { ended.Open() })
		ended.Notify(func() { limit.Stop() })
	}
	s.gone.Notify(func() { ended.Open() })
	defer ending.AfterFuncOn(ctx, s.exec, func() { ended.Open() })()
	d.OnFinished(func() { endAfter(s.stopTimeout) })
	d.LimitHolds(&ended)
	end, stated := d.Budget().End(shutdown.StoresReserve)
	if stated {
		endAfter(max(end.Sub(s.clock.Now()), 0))
	}
	s.exec.Wait(&ended)
	if s.own != nil { // even if the last actor stops after this call has given up
		s.gone.Notify(func() { s.own.close() })
	}
	if why, held := d.Holding(); held {
		return fmt.Errorf("stop system %s: %s, and nothing but the end of the process stops that", s.name, why)
	}
	if !s.gone.IsOpen() {
		return fmt.Errorf("stop system %s: %w; still there: %v", s.name, s.stopLate(ctx), s.alive(10))
	}
	if s.own != nil && !s.waitFor(ctx, d.Budget().Allow(s.clock.Now(), s.stopTimeout), s.own.close()) {
		return fmt.Errorf("stop system %s: %w; the actors have stopped, but %s", s.name, s.stopLate(ctx), s.describeUnfinishedWork())
	}
	return d.Status().Failure
}

// describeUnfinishedWork explains what still runs on the executor after all actors have stopped.
func (s *System) describeUnfinishedWork() string {
	if calls := s.calls.Running(); len(calls) > 0 {
		return "these functions, which must not block, haven't returned: " + strings.Join(calls, "; ")
	}
	return "work they started with actor.Go goes on without heeding its context"
}

// waitFor waits for g until d has passed or ctx is done, and reports whether g is open.
func (s *System) waitFor(ctx context.Context, d time.Duration, g *Latch) bool {
	var woken Latch
	g.Notify(func() { woken.Open() })
	defer s.clock.AfterFunc(d, func() { woken.Open() }).Stop()
	defer ending.AfterFuncOn(ctx, s.exec, func() { woken.Open() })()
	s.exec.Wait(&woken)
	return g.IsOpen()
}

// stopLate returns an error that names the limit at which [System.Stop] gave up: ctx,
// Config.StopBudget or Config.StopTimeout.
func (s *System) stopLate(ctx context.Context) error {
	if ctx.Err() != nil {
		return contextError(ctx, 0)
	}
	end, stated := s.shutdown.Budget().End(shutdown.StoresReserve)
	if stated && !s.clock.Now().Before(end) {
		return fmt.Errorf("%w: the StopBudget of %v is used up", ErrTimeout, s.config.StopBudget)
	}
	return timedOut(s.stopTimeout)
}
