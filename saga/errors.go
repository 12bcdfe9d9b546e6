package saga

import (
	"errors"
	"fmt"
	"strings"

	"github.com/troupe-go/troupe/codec"
)

// Errors of calls. Test for them with errors.Is.
var (
	// ErrNotFound: no saga has the id, or the saga was deleted.
	ErrNotFound = codec.NewError("troupe.saga.NotFound", "no such saga")
	// ErrStatus: the status of the saga rules the call out, such as a signal after the end.
	ErrStatus = codec.NewError("troupe.saga.Status", "not possible in this status")
	// ErrCompensated: the saga has failed, and its steps are compensated. The error also wraps the cause,
	// if that is one of the causes below, or has a name from codec.NewError or codec.RegisterError.
	ErrCompensated = codec.NewError("troupe.saga.Compensated", "compensated")
	// ErrParked: a compensation, the final action or the choice of a step has failed, and the saga waits for an operator.
	ErrParked = codec.NewError("troupe.saga.Parked", "parked")
)

// Causes for which a saga is compensated, besides the errors of its steps.
var (
	// ErrTimeout: an attempt has exceeded [Step].Timeout, or a signal hasn't come in time.
	ErrTimeout = codec.NewError("troupe.saga.Timeout", "timeout")
	// ErrDeadline: the saga has exceeded [Config].Deadline.
	ErrDeadline = codec.NewError("troupe.saga.Deadline", "the deadline of the saga has passed")
	// ErrMaxVisits: a loop has reached [Config].MaxVisits.
	ErrMaxVisits = codec.NewError("troupe.saga.MaxVisits", "too many visits")
	// ErrCancelled: [Type.Cancel] was called.
	ErrCancelled = codec.NewError("troupe.saga.Cancelled", "cancelled")
)

// errTooLarge marks a state or a signal that exceeds its limit, for which the caller is at fault.
var errTooLarge = codec.NewError("troupe.saga.TooLarge", "too large")

// Permanent marks an error as a refusal: the attempt had no effect, and a retry would fail too. From an
// action it starts the compensations, and from a compensation or [Config].Finally it parks the saga. Permanent(nil) is nil.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanentError{err}
}

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

func isPermanent(err error) bool {
	_, ok := errors.AsType[permanentError](err)
	return ok
}

// failure is an error in its stored form.
type failure struct {
	Text  string   `msgpack:"text"`
	Names []string `msgpack:"names,omitempty"` // of the named errors that it wraps
}

// Limits of a failure.
const (
	maxFailureText  = 1024
	maxFailureNames = 16
)

func failureOf(reg *codec.Registry, err error) *failure {
	text := fmt.Sprint(err) // fmt survives an Error method that panics
	names, _ := guarded(func() ([]string, error) { return reg.ErrorNames(err), nil })
	return &failure{Text: strings.ToValidUTF8(text[:min(len(text), maxFailureText)], "?"), Names: names[:min(len(names), maxFailureNames)]}
}

// text returns the text of f, which may be nil.
func (f *failure) text() string {
	if f == nil {
		return ""
	}
	return f.Text
}

// restore returns an error for which errors.Is finds the named errors of the original.
func (f *failure) restore(reg *codec.Registry) error {
	err := &restoredError{text: f.Text}
	for _, name := range f.Names {
		err.named = append(err.named, codec.NewError(name, f.Text))
		if registered := reg.ErrorNamed(name); registered != nil {
			err.named = append(err.named, registered)
		}
	}
	return err
}

type restoredError struct {
	text  string
	named []error
}

func (e *restoredError) Error() string { return e.text }

func (e *restoredError) Unwrap() []error { return e.named }
