package management

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/internal/local/contain"
)

// isolated returns the result of work, or an error once ctx has ended. The program's code in work may panic, end its goroutine or never
// return; work keeps its slot until it has ended.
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
