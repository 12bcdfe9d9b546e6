package testkit

import (
	"fmt"
	"runtime"
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// stepper is the executor of a [Harness]. It runs one task at a time, and the actor only
// on demand. Each task has its own goroutine, and the caller waits for it; a task may end
// its goroutine.
type stepper struct {
	path  string // of the actor
	clock *Clock
	fail  func(format string, args ...any)

	mu      sync.Mutex
	own     []actor.Task // the actor's turns
	others  []func()
	depth   int
	inTurn  bool // the actor's own code is running, not something that it waits for
	stalled string
}

// maxSteps is the number of tasks after which a run counts as endless.
const maxSteps = 100_000

func (e *stepper) Schedule(t actor.Task) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if s, ok := t.(fmt.Stringer); ok && s.String() == e.path {
		e.own = append(e.own, t)
		return
	}
	e.others = append(e.others, t.Run)
}

func (e *stepper) Go(f func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.others = append(e.others, f)
}

// Wait runs tasks until the latch is open. If there are none, it lets time pass.
func (e *stepper) Wait(g *actor.Latch) {
	for range maxSteps {
		if g.IsOpen() {
			return
		}
		if !e.other() && !e.turn() && !e.clock.advanceToNext() {
			e.stall("waits for something that never comes: there is nothing left to run, and no timer")
			return
		}
	}
	e.stall(fmt.Sprintf("still waits after %d steps", maxSteps))
}

// stall fails the test. In a turn, which doesn't run on the test's goroutine, it leaves
// that to the caller, who waits for the turn.
func (e *stepper) stall(what string) {
	e.mu.Lock()
	inside := e.depth > 0
	e.stalled = what
	e.mu.Unlock()
	if inside {
		runtime.Goexit()
	}
	e.reportFailure()
}

func (e *stepper) reportFailure() {
	e.mu.Lock()
	what := e.stalled
	e.stalled = ""
	e.mu.Unlock()
	if what != "" {
		e.fail("the actor %s", what)
	}
}

// other runs one task that isn't a turn of the actor.
func (e *stepper) other() bool {
	e.mu.Lock()
	if len(e.others) == 0 {
		e.mu.Unlock()
		return false
	}
	f := e.others[0]
	e.others = e.others[1:]
	e.mu.Unlock()
	e.run(f, false)
	return true
}

func (e *stepper) turn() bool {
	e.mu.Lock()
	if len(e.own) == 0 {
		e.mu.Unlock()
		return false
	}
	t := e.own[0]
	e.own = e.own[1:]
	e.mu.Unlock()
	e.run(t.Run, true)
	return true
}

// settle runs everything but the actor.
func (e *stepper) settle() {
	for range maxSteps {
		if !e.other() {
			return
		}
	}
	e.fail("the rest of the system still has work after %d steps", maxSteps)
}

func (e *stepper) run(f func(), turn bool) {
	e.mu.Lock()
	outer := e.inTurn
	e.inTurn = turn
	e.depth++
	e.mu.Unlock()
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	<-done
	e.mu.Lock()
	e.depth--
	e.inTurn = outer
	outermost := e.depth == 0
	e.mu.Unlock()
	if outermost {
		e.reportFailure()
	}
}

// acting reports whether the code that runs now is the actor's.
func (e *stepper) acting() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.inTurn
}
