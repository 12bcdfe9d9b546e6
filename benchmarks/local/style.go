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

// style says how a workload asks. All contenders of a row use the same style.
type style int

const (
	// ordinary code makes a context with a timeout for each ask.
	ordinary style = iota
	// tuned code asks with context.Background.
	tuned
)

// askTimeout is never reached.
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
