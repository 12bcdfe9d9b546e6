package management

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/failure/contain"
)

// isolated runs work on a separate goroutine and returns its result, or an error as soon as ctx is
// done. This protects the caller from application code that panics, calls runtime.Goexit or never
// returns. work holds a slot of the semaphore slots until it finishes, even after a timeout, which
// limits the number of stuck goroutines.
func isolated[T any](ctx context.Context, slots chan struct{}, work func() (T, error)) (none T, _ error) {
	select {
	case slots <- struct{}{}:
	case <-ctx.Done():
		return none, fmt.Errorf("%d earlier reads of this part haven't ended; try again later", cap(slots))
	}
	var result T
	err, done := errors.New("the program's code has called runtime.Goexit"), make(chan struct{})
	go func() {
		defer close(done)
		defer func() { <-slots }()
		defer contain.PanicAs(&err)
		result, err = work()
	}()
	select {
	case <-done:
		if err == nil || ctx.Err() == nil {
			return result, err
		}
	case <-ctx.Done():
	}
	return none, fmt.Errorf("%w: a store or a node is slow, or the history is long and needs snapshots", context.Cause(ctx))
}
