package actor

import (
	"context"

	"github.com/troupe-go/troupe/internal/base/ending"
)

// Wait blocks until l is open or ctx is done. In the latter case it returns the cause of ctx, which
// is an [ErrTimeout] for a deadline. It waits through the system's executor, so it may be called in
// a turn, in a shutdown task, in a function given to [Go], or outside of the system.
//
// Wait doesn't return just because the system has stopped. If an actor is supposed to open l, also
// open l when [System.Stopped] opens.
func (s *System) Wait(ctx context.Context, l *Latch) error {
	if l.IsOpen() {
		return nil
	}
	_, inTurn := turnOf(ctx)
	deadline, limited := ctx.Deadline()
	if inTurn && !limited || !inTurn && ctx.Done() == nil {
		s.waitIn(ctx, l, nil) // ctx can't end first
		return nil
	}
	var woken Latch
	l.Notify(func() { woken.Open() })
	if inTurn {
		defer s.clock.AfterFunc(max(deadline.Sub(s.clock.Now()), 0), func() { woken.Open() }).Stop()
	}
	s.waitIn(ctx, &woken, func() { woken.Open() })
	if l.IsOpen() {
		return nil
	}
	if inTurn {
		return timedOut(0)
	}
	return contextError(ctx, 0)
}

// waitIn blocks until l is open. If ctx is done first, it calls onDone, which must open l. If ctx
// is an actor's [Context], onDone is never called: only the deadline can expire during a turn, and
// the caller must set its own timer for that.
func (s *System) waitIn(ctx context.Context, l *Latch, onDone func()) {
	if own, inTurn := turnOf(ctx); inTurn {
		if w := own.cell.worker; w != nil && !l.IsOpen() {
			w.blocking()
		}
	} else if ctx.Done() != nil {
		stop := ending.AfterFuncOn(ctx, s.exec, onDone)
		defer stop()
	}
	s.exec.Wait(l)
}
