package actor

import (
	"sync"
	"sync/atomic"
)

// Task is something that an [Executor] runs: one turn of an actor.
type Task interface {
	// Run does the work and returns. It recovers its own panics.
	Run()
}

// Executor schedules all work of a system: the turns of actors, and background functions. Tests and
// the simulator provide their own in Config.Executor. Implementations are safe for concurrent use.
type Executor interface {
	// Schedule runs t once, soon, and never inside the call itself. A task that is
	// scheduled again while it is running may overlap with itself; the actors of this
	// package make sure that their turns never do.
	Schedule(t Task)
	// Go runs f soon, separately from all turns. f may block for a long time.
	Go(f func())
	// Wait blocks the calling turn, or the calling function started by Go, until g is
	// open. The runtime blocks in no other way. This lets an executor with few workers
	// start a spare one, and lets a simulator run other actors in the meantime.
	Wait(g *Latch)
}

// Latch is an event that happens at most once and that goroutines can wait for. The zero
// value is a closed latch. A Latch is safe for concurrent use and must not be copied
// after its first use.
type Latch struct {
	mu   sync.Mutex
	open bool
	// won isn't used by the latch itself. Goroutines that race to store a result and then open the
	// latch use it to pick one winner.
	won  atomic.Bool
	done chan struct{}
	// waiter is a pooled channel that wakes the first goroutine to wait for the latch. It avoids
	// allocating the channel that Done returns.
	waiter chan struct{}
	notify *notifications // callbacks registered by Notify; a pointer, to keep asks small
}

// notifications holds the callbacks that a latch calls when it opens. It has inline storage for
// one, which is all that most latches need.
type notifications struct {
	calls  []func()
	inline [1]func()
}

// Open opens the latch permanently. It reports whether this call opened it; further calls
// do nothing.
func (g *Latch) Open() bool {
	g.mu.Lock()
	if g.open {
		g.mu.Unlock()
		return false
	}
	g.open = true
	if g.done != nil {
		close(g.done)
	}
	if g.waiter != nil {
		g.waiter <- struct{}{} // never blocks: the channel has a capacity of one
	}
	notify := g.notify
	g.notify = nil
	g.mu.Unlock()
	// Run the callbacks after unlocking, so that they can use the latch without deadlocking.
	if notify != nil {
		callAll(notify.calls)
	}
	return true
}

// callAll calls the functions in order. If one panics or calls runtime.Goexit, the remaining
// functions are still called while the stack unwinds.
func callAll(calls []func()) {
	defer func() {
		if len(calls) > 0 {
			callAll(calls)
		}
	}()
	for len(calls) > 0 {
		f := calls[0]
		calls = calls[1:]
		f()
	}
}

// wait blocks until the latch is open or cancel is closed, and reports whether the latch has
// opened. cancel may be nil. To avoid an allocation, wait borrows a channel of capacity one from
// pool.
func (g *Latch) wait(pool *sync.Pool, cancel <-chan struct{}) bool {
	g.mu.Lock()
	if g.open {
		g.mu.Unlock()
		return true
	}
	if g.waiter != nil {
		g.mu.Unlock()
		return receive(g.Done(), cancel)
	}
	c, ok := pool.Get().(chan struct{})
	if !ok {
		c = make(chan struct{}, 1)
	}
	g.waiter = c
	g.mu.Unlock()
	if !receive(c, cancel) {
		return false // the latch keeps the channel, and may still send to it
	}
	pool.Put(c)
	return true
}

// receive waits for c, and returns false if cancel is closed first. cancel may be nil.
func receive(c, cancel <-chan struct{}) bool {
	if cancel == nil {
		<-c
		return true
	}
	select {
	case <-c:
		return true
	case <-cancel:
		return false
	}
}

// IsOpen reports whether the latch is open.
func (g *Latch) IsOpen() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.open
}

// Done returns a channel that is closed when the latch is open.
func (g *Latch) Done() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.done == nil {
		g.done = make(chan struct{})
		if g.open {
			close(g.done)
		}
	}
	return g.done
}

// Notify calls f once when the latch opens, or at once if it is already open. f runs on
// the goroutine that opens the latch and must not block. A nil f is ignored.
func (g *Latch) Notify(f func()) {
	if f == nil {
		return
	}
	g.mu.Lock()
	if !g.open {
		if g.notify == nil {
			g.notify = &notifications{}
			g.notify.calls = g.notify.inline[:0]
		}
		g.notify.calls = append(g.notify.calls, f)
		g.mu.Unlock()
		return
	}
	g.mu.Unlock()
	f()
}
