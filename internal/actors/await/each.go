package await

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

// Each calls work for each index from 0 to count-1, on at most workers goroutines of the system's
// executor. After an error it starts no further call. It waits for all running calls, so work must
// limit its own duration, and then returns one of the errors or nil.
func Each(sys *actor.System, count, workers int, work func(i int) error) (failure error) {
	var taken atomic.Int64
	errs := make([]error, min(count, workers))
	finished := make([]actor.Latch, len(errs))
	for w := range errs {
		sys.Executor().Go(func() {
			defer finished[w].Open()
			for next := taken.Add(1); next <= int64(count); next = taken.Add(1) {
				if err := work(int(next) - 1); err != nil {
					errs[w] = err
					taken.Store(int64(count))
				}
			}
		})
	}
	for w := range finished {
		sys.Executor().Wait(&finished[w])
		if failure == nil {
			failure = errs[w]
		}
	}
	return failure
}
