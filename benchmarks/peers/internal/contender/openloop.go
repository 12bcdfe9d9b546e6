package contender

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/troupe-go/troupe/benchmarks/internal/compare"
)

// openLoop begins n calls at a fixed rate, each on its own goroutine, and returns percentiles of
// their latency. A call is timed from when it was due, so a stall counts for every call that it
// delays.
func openLoop(n, rate int, sleep func(time.Duration), call func(i int) error) (compare.Figures, error) {
	latencies, errs := make([]time.Duration, n), make([]error, n)
	var calls sync.WaitGroup
	begun := time.Now()
	for i := range n {
		due := begun.Add(time.Duration(i) * time.Second / time.Duration(rate))
		for wait := time.Until(due); wait > 0; wait = time.Until(due) {
			sleep(wait)
		}
		calls.Go(func() {
			errs[i] = call(i)
			latencies[i] = time.Since(due)
		})
	}
	calls.Wait()
	slices.Sort(latencies)
	at := func(perMille int) float64 { return latencies[(n*perMille+999)/1000-1].Seconds() }
	return compare.Figures{"p50": at(500), "p99": at(990), "p99.9": at(999)}, errors.Join(errs...)
}
