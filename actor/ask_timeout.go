package actor

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// timeoutError is the error of every wait that timed out, whether the clock or the
// context noticed first.
type timeoutError struct {
	after time.Duration // length of the wait; 0 if the deadline had already passed
	cause error         // the cause given to the context; may be nil
}

// Error returns a message that includes the length of the wait.
func (e *timeoutError) Error() string {
	text := ErrTimeout.Error()
	if e.after > 0 {
		text = fmt.Sprintf("%s after %v", text, rounded(e.after))
	}
	if e.cause != nil {
		return fmt.Sprintf("%s (%v)", text, e.cause)
	}
	return fmt.Sprintf("%s (%v)", text, context.DeadlineExceeded)
}

func (e *timeoutError) Unwrap() []error {
	all := []error{ErrTimeout, context.DeadlineExceeded}
	if e.cause != nil {
		all = append(all, e.cause)
	}
	return all
}

// rounded drops the digits of a duration that are too small to matter.
func rounded(d time.Duration) time.Duration {
	switch {
	case d >= time.Second:
		return d.Round(10 * time.Millisecond)
	case d >= time.Millisecond:
		return d.Round(10 * time.Microsecond)
	}
	return d
}

// timedOut returns the error for a wait that timed out. after is the length of the wait.
func timedOut(after time.Duration) error { return &timeoutError{after: after} }

// contextError returns the error for a wait that was interrupted because ctx is done: a timeout
// error if a deadline expired, and otherwise the cause of ctx. after is the timeout to mention in
// the error.
func contextError(ctx context.Context, after time.Duration) error {
	cause := context.Cause(ctx)
	switch {
	case errors.Is(cause, ErrTimeout):
		return cause
	case cause == context.DeadlineExceeded:
		return timedOut(after)
	case errors.Is(ctx.Err(), context.DeadlineExceeded), errors.Is(cause, context.DeadlineExceeded):
		return &timeoutError{after: after, cause: cause}
	}
	return cause
}
