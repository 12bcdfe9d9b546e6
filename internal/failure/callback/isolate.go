package callback

import "errors"

// ErrGoexit is the failure of a handler that has called runtime.Goexit.
var ErrGoexit = errors.New("handler called runtime.Goexit")

// Isolate runs f on another goroutine and waits for it. It returns the value of a panic in f, and
// whether f has returned; nil and false mean that f has called runtime.Goexit. Only one of the two
// goroutines runs at a time, so a simulation stays deterministic as long as f doesn't block.
func Isolate(f func()) (panicked any, returned bool) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer func() { panicked = recover() }()
		f()
		returned = true
	}()
	<-done
	return panicked, returned
}
