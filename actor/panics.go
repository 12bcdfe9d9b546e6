package actor

import (
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/troupe-go/troupe/internal/failure/callback"
)

// failWith is the value with which Abort panics.
type failWith struct{ err error }

// recovered converts v, the result of recover, to an error. Call it only if a function didn't
// return normally, so that a nil v means that the function called runtime.Goexit.
func recovered(v any) error {
	if v == nil {
		return callback.ErrGoexit
	}
	if f, ok := v.(failWith); ok {
		return f.err
	}
	return &PanicError{Value: v, Stack: debug.Stack(), pc: panickedAt()}
}

// contained runs f and turns a panic into an error.
func contained[R any](f func() (R, error)) (r R, err error) {
	done := false
	defer func() {
		if !done {
			if v := recover(); v != nil {
				err = recovered(v)
			}
		}
	}()
	r, err = f()
	done = true
	return r, err
}

// recovering runs f, and returns its panic as an error, or nil if f didn't panic.
func recovering(f func()) error {
	_, err := contained(func() (struct{}, error) { f(); return struct{}{}, nil })
	return err
}

// isolated runs f on another goroutine, waits for it, and returns a panic or a call of
// runtime.Goexit as an error. The extra goroutine is needed because Goexit can't be recovered from.
func isolated(f func()) error {
	err := callback.ErrGoexit
	callback.Isolate(func() { err = recovering(f) })
	return err
}

// panickedAt returns the place of the panic that the caller is recovering from: the
// innermost function outside Go's runtime.
func panickedAt() uintptr {
	var pcs [64]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs[:])])
	panicking := false
	for {
		f, more := frames.Next()
		switch {
		case f.Function == "runtime.gopanic":
			panicking = true
		case panicking && !strings.HasPrefix(f.Function, "runtime."):
			return f.PC
		}
		if !more {
			return 0
		}
	}
}
