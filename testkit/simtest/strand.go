package simtest

import (
	"fmt"
	"iter"
	"runtime"

	"github.com/troupe-go/troupe/actor"
)

// strand is a reusable coroutine on which simulated code runs, one actor turn or function at a
// time. When that code waits for a latch, the strand is suspended: it returns control to the event
// loop until the latch opens.
type strand struct {
	w         *World
	id        uint64
	next      func() (struct{}, bool)
	stop      func()
	yield     func(struct{}) bool
	job       func()
	task      actor.Task
	proc      *process
	suspended bool
	latch     *actor.Latch // what the suspended coroutine waits for
	// frames caches the stack of the suspended coroutine. inspecting is set while [strand.stack]
	// resumes the coroutine in order to fill it in.
	frames     []frame
	inspecting bool
	// ended is set if the process died while this coroutine was blocked. Only its deferred
	// functions still run, and any tasks or timers that they start are ignored.
	ended bool
	// left is set if the coroutine's job called runtime.Goexit. The job's deferred functions have
	// run, but the coroutine stays suspended until the world closes.
	left bool
}

func (w *World) newStrand() *strand {
	w.strands++
	s := &strand{w: w, id: w.strands}
	s.next, s.stop = iter.Pull(func(yield func(struct{}) bool) {
		s.yield = yield
		for {
			s.work()
			if !yield(struct{}{}) {
				return
			}
		}
	})
	return s
}

// work runs the job. An uncaught panic, which would end a real process, fails the seed.
func (s *strand) work() {
	done := false
	defer func() {
		v := recover()
		switch {
		case v != nil:
			s.w.fail(fmt.Sprintf("panic on node %s: %v\n%s", s.proc.node.name, v, listFrames(callers(), maxFrames)))
		case !done && !s.ended && !s.w.failed && !s.w.t.Failed(): // the job itself called runtime.Goexit
			// Suspend the coroutine here. If the Goexit completed, iter.Pull would propagate it to
			// the event loop.
			s.left = true
			s.yield(struct{}{})
		}
	}()
	if s.task != nil {
		s.task.Run()
	} else {
		s.job()
	}
	done = true
}

// suspend returns control from the coroutine s to the event loop, until [World.resume] continues s.
func (s *strand) suspend() {
	if s.ended {
		runtime.Goexit()
	}
	s.suspended, s.frames = true, nil
	for s.yield(struct{}{}) {
		if !s.inspecting {
			return
		}
		s.frames = callers()
	}
	// The node is dead. End the job by Goexit and not by a panic, from which code
	// under test may recover.
	s.ended = true
	runtime.Goexit()
}

// stack returns the calls in which the suspended coroutine s is blocked, as [callers] lists them.
// Recording them at every wait would slow down all runs, so s is resumed for just that purpose,
// without running any of the code under test.
func (s *strand) stack() []frame {
	if s.frames == nil {
		s.inspecting = true
		s.next()
		s.inspecting = false
	}
	return s.frames
}

// run executes task, or job if task is nil, on an idle or new coroutine on behalf of p. It returns
// when the code finishes or blocks.
func (w *World) run(p *process, task actor.Task, job func()) {
	var s *strand
	if n := len(w.idle); n > 0 {
		s = w.idle[n-1]
		w.idle = w.idle[:n-1]
	} else {
		s = w.newStrand()
	}
	s.proc, s.task, s.job = p, task, job
	w.resume(s)
}

// resume runs the coroutine s until it blocks or its job is done.
func (w *World) resume(s *strand) {
	outer := w.current
	w.current = s
	if s.suspended {
		s.suspended = false
		delete(s.proc.suspended, s.id)
	}
	s.next()
	w.current = outer
	if s.suspended {
		s.proc.suspended[s.id] = s
		return
	}
	s.proc, s.task, s.job = nil, nil, nil
	if s.left {
		w.left = append(w.left, s)
		return
	}
	w.idle = append(w.idle, s)
}

// unwind terminates the blocked coroutine s, which runs only its deferred functions. It calls
// s.stop on a separate goroutine, because iter.Pull propagates the coroutine's runtime.Goexit to
// the caller of stop.
func (w *World) unwind(s *strand) {
	outer := w.current
	w.current = s
	s.ended = true
	apart(s.stop)
	w.current = outer
}

// apart runs f on a new goroutine and waits for it, so that a runtime.Goexit in f doesn't terminate
// the caller.
func apart(f func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	<-done
}

// wait blocks until g opens. Code on a coroutine is suspended, whereas the script runs the event
// loop while it waits. Timer callbacks and service functions run directly in the event loop and
// can't be suspended, so waiting there fails the seed.
func (w *World) wait(p *process, g *actor.Latch) {
	if g.IsOpen() {
		return
	}
	s := w.current
	if s == nil {
		if w.serving != "" {
			w.fail(fmt.Sprintf("the function of the service %s blocks; it must answer at once, without asks or calls of other services", w.serving))
		}
		if w.dispatching {
			w.fail(fmt.Sprintf("a timer function of node %s blocks: %s", p.node.name, w.lastText()))
		}
		w.drive("a latch", g.IsOpen)
		return
	}
	if s.ended {
		runtime.Goexit()
	}
	g.Notify(func() { w.wake(s) })
	s.latch = g
	s.suspend()
}

func (w *World) wake(s *strand) {
	if s.ended || s.proc == nil || s.proc.dead {
		return
	}
	w.push(event{kind: kindResume, proc: s.proc, arg: s.id, strand: s}, s.proc.turnDelay())
}
