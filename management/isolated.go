package management

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
	"github.com/troupe-go/troupe/management/internal/sched"
)

// isolated runs work on a separate goroutine and returns its result, or an error as soon as ctx is
// done. This protects the caller from application code that panics, calls runtime.Goexit or never
// returns. work holds a slot of the semaphore slots until it finishes, even after a timeout, which
// limits the number of stuck goroutines.
func isolated[T any](ctx context.Context, sys *actor.System, slots chan struct{}, work func() (T, error)) (none T, _ error) {
	if !acquireSlot(ctx, sys, slots) {
		return none, fmt.Errorf("%d earlier reads of this part haven't ended; try again later", cap(slots))
	}
	var result T
	err := errors.New("the program's code has called runtime.Goexit")
	done := sched.Go(sys, func() {
		defer func() { <-slots }()
		defer contain.PanicAs(&err)
		result, err = work()
	})
	if sched.Wait(ctx, sys, done) && (err == nil || ctx.Err() == nil) {
		return result, err
	}
	return none, fmt.Errorf("%w: a store or a node is slow, or the history is long and needs snapshots", context.Cause(ctx))
}

// acquireSlot waits for a slot of the semaphore slots, and returns false if ctx is done first.
func acquireSlot(ctx context.Context, sys *actor.System, slots chan struct{}) bool {
	if sched.IsSimulated(sys) && len(slots) == cap(slots) {
		return false // waiting for a channel would stop the whole simulation
	}
	select {
	case slots <- struct{}{}:
		return true
	default: // try this first, so that the outcome isn't random if ctx is already done
	}
	select {
	case slots <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}
