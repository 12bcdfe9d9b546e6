package actor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe-go/troupe/internal/base/budget"
	"github.com/troupe-go/troupe/internal/base/ending"
)

// Stop stops the system in order: first the phases of its coordinated shutdown, then the
// actors below /user, children before parents, then those below /system. It blocks until
// all have stopped, ctx is done, Config.StopBudget is used up, or Config.StopTimeout has passed
// after the last phase. In the last three cases the error names the actors that are still running.
// Stop also gives up if [System.HoldStop] holds up the shutdown for too long. The failure of a
// strict phase is returned as an error as well. Stopping twice is allowed. Don't call Stop inside
// Receive; use [System.BeginStop] there.
//
// A phase outlasts its timeout while messages still move between this node and others. Config.StopBudget
// ends such a transfer early enough for the node to leave its cluster. Without a StopBudget, the transfer
// may take about two minutes, or until the deadline of ctx if that is later. Stop returns an [ErrTimeout]
// that names the work that was cut off. The end of ctx only ends the call: the shutdown continues.
func (s *System) Stop(ctx context.Context) error {
	d := &s.shutdown
	deadline, limited := ctx.Deadline()
	if limited {
		withdraw := d.budget.AddDeadline(deadline)
		defer withdraw()
	}
	s.BeginStop("stop")
	err := s.awaitStop(ctx)
	cutOff := d.budget.CutOff()
	if len(cutOff) == 0 {
		return err
	}
	return errors.Join(err, fmt.Errorf("stop system %s: %w: this work was cut off: %s; give the stop more time with Config.StopBudget",
		s.name, ErrTimeout, strings.Join(cutOff, ", ")))
}

// awaitStop waits for a stop that has begun.
func (s *System) awaitStop(ctx context.Context) error {
	d := &s.shutdown
	var ended Latch
	endAfter := func(timeout time.Duration) {
		limit := s.clock.AfterFunc(timeout, func() { ended.Open() })
		ended.Notify(func() { limit.Stop() })
	}
	s.gone.Notify(func() { ended.Open() })
	defer ending.AfterFuncOn(ctx, s.exec, func() { ended.Open() })()
	d.finished.Notify(func() { endAfter(s.stopTimeout) })
	d.held.Notify(func() { s.endWhenHeldTooLong(&ended) })
	end, stated := d.budget.End(storesReserve)
	if stated {
		endAfter(max(end.Sub(s.clock.Now()), 0))
	}
	s.exec.Wait(&ended)
	if s.own != nil { // even if the last actor stops after this call has given up
		s.gone.Notify(func() { s.own.close() })
	}
	if h, is := d.holding(); is {
		return fmt.Errorf("stop system %s: %s, and nothing but the end of the process stops that", s.name, h.why)
	}
	if !s.gone.IsOpen() {
		return fmt.Errorf("stop system %s: %w; still there: %v", s.name, s.stopLate(ctx), s.alive(10))
	}
	if s.own != nil && !s.waitFor(ctx, d.budget.Allow(s.clock.Now(), s.stopTimeout), s.own.close()) {
		return fmt.Errorf("stop system %s: %w; the actors have stopped, but work they started with actor.Go goes on without heeding its context", s.name, s.stopLate(ctx))
	}
	return d.failed()
}

// endWhenHeldTooLong opens ended once the same holds have blocked the shutdown for holdMax. A hold may include a
// transfer of messages, which has limits of its own.
func (s *System) endWhenHeldTooLong(ended *Latch) {
	before := s.shutdown.holdCount()
	check := s.clock.AfterFunc(holdMax, func() {
		_, held := s.shutdown.holding()
		if held && s.shutdown.holdCount() == before && !s.shutdown.budget.IsWaiting() {
			ended.Open()
			return
		}
		s.endWhenHeldTooLong(ended)
	})
	ended.Notify(func() { check.Stop() })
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

// stopLate returns the reason why [System.Stop] no longer waits.
func (s *System) stopLate(ctx context.Context) error {
	if ctx.Err() != nil {
		return contextError(ctx, 0)
	}
	end, stated := s.shutdown.budget.End(storesReserve)
	if stated && !s.clock.Now().Before(end) {
		return fmt.Errorf("%w: the StopBudget of %v is used up", ErrTimeout, s.config.StopBudget)
	}
	return timedOut(s.stopTimeout)
}

// The budget of a stop reserves these times for what follows the phases.
const (
	actorsReserve = time.Second
	storesReserve = time.Second // for the program, which closes its stores when Stop has returned
)

// reserve returns the time that earlier phases leave for a phase: enough for a healthy node without a backlog.
func (p Phase) reserve() time.Duration {
	switch p {
	case PhaseClusterLeave:
		return 3 * time.Second
	case PhaseClusterShardingRegion, PhaseClusterExiting, PhaseClusterExitingDone:
		return 2 * time.Second
	}
	return 250 * time.Millisecond
}

// reserveFor returns the time to reserve for those of some phases that have tasks, and for what follows the last phase.
// The caller holds mu.
func (d *shutdown) reserveFor(phases []Phase) time.Duration {
	sum := actorsReserve + storesReserve
	for _, p := range phases {
		if len(d.tasks[p]) > 0 && !d.cfg[p].Disabled {
			sum += p.reserve()
		}
	}
	return sum
}

// stageOf returns a phase as a stage of the budget. The caller holds mu.
func (d *shutdown) stageOf(p Phase) budget.Stage {
	later := d.order[slices.Index(d.order, p)+1:]
	return budget.Stage{Name: string(p), Timeout: d.cfg[p].timeout(p), Reserve: p.reserve(), Later: d.reserveFor(later)}
}
