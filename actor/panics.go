package actor

import (
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/troupe-go/troupe/internal/base/callback"
)

// failWith is the value with which Abort panics.
type failWith struct{ err error }

// recovered turns the result of recover into an error. It is called only if a function
// didn't return, so nil means that the function ended its goroutine.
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

// recovering is contained for a function without results.
func recovering(f func()) error {
	_, err := contained(func() (struct{}, error) { f(); return struct{}{}, nil })
	return err
}

// isolated runs f on another goroutine and waits for it. It turns a panic or runtime.Goexit into
// an error; a goroutine can't survive the latter.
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
