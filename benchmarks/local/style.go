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

// style says how a workload is written. All contenders of a row use the same style.
type style int

const (
	// ordinary code makes a message for each tell, and a context with a timeout for each ask.
	ordinary style = iota
	// tuned code converts one message to an interface and reuses it, and asks with context.Background.
	tuned
	// unusedContext is tuned code that also makes a context for each ask, but doesn't pass it.
	unusedContext
)

// askTimeout is never reached.
const askTimeout = 5 * time.Second

// tick returns the message for the tell with the number i.
func (s style) tick(i int) any {
	if s == ordinary {
		return tick{i}
	}
	return tick{} // the compiler converts a constant only once
}

func (s style) context() (context.Context, context.CancelFunc) {
	if s == tuned {
		return context.Background(), func() {}
	}
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	if s == unusedContext {
		return context.Background(), cancel
	}
	return ctx, cancel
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
