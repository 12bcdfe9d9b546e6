package actor

import (
	"sync"
	"sync/atomic"
)

// goroutineGroup tracks running goroutines, so that a caller can wait for all of them to exit. New
// goroutines may be started during that wait, which could make a sync.WaitGroup panic.
type goroutineGroup struct {
	running atomic.Int64

	mu      sync.Mutex
	waiting *Latch // opens when the last goroutine exits; nil if nobody waits
}

// Go runs f on a new goroutine.
func (g *goroutineGroup) Go(f func()) {
	g.running.Add(1)
	go func() {
		defer g.done()
		f()
	}()
}

func (g *goroutineGroup) done() {
	if g.running.Add(-1) > 0 {
		return
	}
	g.mu.Lock()
	var waiting *Latch
	if g.running.Load() == 0 {
		waiting, g.waiting = g.waiting, nil
	}
	g.mu.Unlock()
	if waiting != nil {
		waiting.Open()
	}
}

// ended returns a latch that opens once all of the group's goroutines have exited.
func (g *goroutineGroup) ended() *Latch {
	// Count the caller as a goroutine, so that the deferred done opens the latch if the group is
	// already empty.
	g.running.Add(1)
	defer g.done()
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.waiting == nil {
		g.waiting = &Latch{}
	}
	return g.waiting
}
