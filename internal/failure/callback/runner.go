package callback

import (
	"sync"
	"time"
)

// Each calls f(i) in order for each i from 0 to n-1, protecting the caller from panics and
// runtime.Goexit as [Isolate] does. The calls share one goroutine, which is replaced only after a
// failed call. For each failed call, Each calls failed with the index and the panic value, which is
// nil after runtime.Goexit.
func Each(n int, f func(i int), failed func(i int, panicked any)) {
	for i := 0; i < n; i++ {
		panicked, returned := Isolate(func() {
			for ; i < n; i++ {
				f(i)
			}
		})
		if !returned {
			failed(i, panicked)
		}
	}
}

// idleTimeout is how long the goroutine of a [Runner] waits for another call before it exits.
const idleTimeout = 10 * time.Millisecond

// Runner runs functions on another goroutine, like [Isolate], but reuses that goroutine for calls
// in quick succession. The goroutine exits when it has been idle for a short time. Calls must not
// overlap. The zero value is ready for use.
type Runner struct {
	mu      sync.Mutex
	calls   chan func() // functions for the goroutine to run; nil if none is running
	results chan result
}

type result struct {
	panicked any
	returned bool
}

// Do runs f on the Runner's goroutine and waits for it. It returns the value of a panic in f, and
// whether f returned normally. The results nil and false mean that f called runtime.Goexit.
func (r *Runner) Do(f func()) (panicked any, returned bool) {
	r.mu.Lock()
	if r.calls == nil {
		r.calls, r.results = make(chan func(), 1), make(chan result, 1)
		go r.serve(r.calls, r.results)
	}
	// Send under the lock, so that retire sees the call and keeps the goroutine running.
	r.calls <- f
	results := r.results
	r.mu.Unlock()
	outcome := <-results
	if !outcome.returned {
		r.Release()
	}
	return outcome.panicked, outcome.returned
}

// Release makes the Runner's goroutine exit without waiting for its idle timeout. A later call of
// Do starts a new one.
func (r *Runner) Release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.calls != nil {
		close(r.calls)
		r.calls = nil
	}
}

func (r *Runner) serve(calls chan func(), results chan<- result) {
	calling := false
	defer func() {
		if calling {
			results <- result{panicked: recover()}
		}
	}()
	idle := time.NewTimer(idleTimeout)
	defer idle.Stop()
	for {
		select {
		case f, open := <-calls:
			if !open {
				return
			}
			calling = true
			f()
			calling = false
			idle.Reset(idleTimeout)
			results <- result{returned: true}
		case <-idle.C:
			if r.retire(calls) {
				return
			}
		}
	}
}

// retire is called when the Runner's goroutine has reached its idle timeout; the parameter calls is
// that goroutine's input channel. If a function has arrived on it meanwhile, retire returns false.
// Otherwise it detaches the channel from r and returns true, and the goroutine must exit.
func (r *Runner) retire(calls chan func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(calls) > 0 {
		return false
	}
	if r.calls == calls {
		r.calls = nil
	}
	return true
}
