package testkit

import (
	"fmt"
	"runtime"
	"sync"

	"github.com/troupe-go/troupe/actor"
)

// stepper is the executor of a [Harness]. It runs one task at a time, and runs the actor under test
// only on demand. Each task runs on a new goroutine while the caller waits, so that a task can call
// runtime.Goexit without ending the test's goroutine.
type stepper struct {
	path  string // path of the actor under test
	clock *Clock
	fail  func(format string, args ...any)

	mu      sync.Mutex
	own     []actor.Task // queued turns of the actor under test
	others  []func()
	depth   int
	inTurn  bool // the innermost running task is the actor under test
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

// Wait runs tasks until the latch g is open. When no task is queued, it advances the clock to the
// next timer.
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

// stall fails the test because a wait can't finish; what describes the problem. Only the test's
// goroutine may call Fatalf, so inside a task stall records the problem and exits the task's
// goroutine. The outermost call of run then reports it.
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

// other runs one queued task that isn't a turn of the actor under test. It returns false if there
// is none.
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

// settle runs queued tasks until only turns of the actor under test remain.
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

// acting reports whether the running task is a turn of the actor under test.
func (e *stepper) acting() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.inTurn
}
