package main

import (
	"context"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
)

// The messages are plain structs, so each conversion to an interface allocates.
type (
	tick     struct{ N int }
	question struct {
		actor.Returns[answer]
		N int
	}
	answer struct{ N int }
)

// style selects the kind of context that a workload passes to each ask. The implementations in one
// comparison all use the same style.
type style int

const (
	// ordinary creates a new context with a timeout for each ask, as most programs do.
	ordinary style = iota
	// tuned passes context.Background to each ask, which avoids the cost of creating a context.
	tuned
)

// askTimeout is the timeout of each ask. It is long enough never to expire during a benchmark.
const askTimeout = 5 * time.Second

func (s style) context() (context.Context, context.CancelFunc) {
	if s == tuned {
		return context.Background(), func() {}
	}
	return context.WithTimeout(context.Background(), askTimeout)
}

// askAll calls ask n times in all, from several goroutines, and returns how long that takes.
func askAll(askers, n int, ask func(i int)) time.Duration {
	var done sync.WaitGroup
	begun := time.Now()
	for range askers {
		done.Go(func() {
			for i := range n / askers {
				ask(i)
			}
		})
	}
	done.Wait()
	return time.Since(begun)
}
