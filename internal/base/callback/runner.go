package callback

import (
	"sync"
	"time"
)

// Each calls f for 0 to n-1 like [Isolate], but starts a new goroutine only after a call that hasn't returned.
// failed gets the index and the value of the panic of such a call; nil means runtime.Goexit.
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

// linger is how long the goroutine of a [Runner] waits for the next call.
const linger = 10 * time.Millisecond

// Runner is [Isolate] for calls that follow each other closely: they share a goroutine, which ends when
// calls pause. Calls must not overlap. The zero value is ready for use.
type Runner struct {
	mu      sync.Mutex
	calls   chan func() // nil: there is no goroutine
	results chan result
}

type result struct {
	panicked any
	returned bool
}

// Do is [Isolate].
func (r *Runner) Do(f func()) (panicked any, returned bool) {
	r.mu.Lock()
	if r.calls == nil {
		r.calls, r.results = make(chan func(), 1), make(chan result, 1)
		go r.serve(r.calls, r.results)
	}
	r.calls <- f
	results := r.results
	r.mu.Unlock()
	outcome := <-results
	if !outcome.returned {
		r.Release()
	}
	return outcome.panicked, outcome.returned
}

// Release ends the goroutine without waiting for a pause.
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
	idle := time.NewTimer(linger)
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
			idle.Reset(linger)
			results <- result{returned: true}
		case <-idle.C:
			if r.retire(calls) {
				return
			}
		}
	}
}

// retire detaches a goroutine, unless a call has arrived for it.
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
