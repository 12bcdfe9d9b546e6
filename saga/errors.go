package saga

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/outage"
	"github.com/troupe-go/troupe/internal/failure/clusterclass"
	"github.com/troupe-go/troupe/internal/failure/errclass"
	"github.com/troupe-go/troupe/persistence"
)

// Errors that the functions and methods of this package return. Test for them with errors.Is.
var (
	// ErrNotFound means that no saga has the given id, or that the saga was deleted.
	ErrNotFound = codec.NewError("troupe.saga.NotFound", "no such saga")
	// ErrStatus means that the call isn't possible in the saga's current status, such as sending a
	// signal to a finished saga.
	ErrStatus = codec.NewError("troupe.saga.Status", "not possible in this status")
	// ErrInvalidValue means that a state or a signal contains a value that JSON can't represent,
	// such as text that isn't UTF-8, NaN, or a time after the year 9999.
	ErrInvalidValue = codec.NewError("troupe.saga.InvalidValue", "a value can't be stored, such as text that isn't UTF-8")
	// ErrCompensated means that the saga has failed, and its steps have been compensated. The error
	// also wraps the cause if that is [ErrTimeout], [ErrDeadline], [ErrMaxVisits], [ErrCancelled],
	// or an error named with codec.NewError or codec.RegisterError.
	ErrCompensated = codec.NewError("troupe.saga.Compensated", "compensated")
	// ErrParked means that the saga waits for an operator, because a compensation, the final action
	// or the choice of the next step has failed, or because its last step has no compensation and
	// may have taken effect.
	ErrParked = codec.NewError("troupe.saga.Parked", "parked")
	// ErrResultLost means that the saga's last step has succeeded, but its changes to the state
	// can't be stored, for example because they contain text that isn't UTF-8. That step has no
	// compensation, so the saga completes anyway, with the state from before the step.
	ErrResultLost = codec.NewError("troupe.saga.ResultLost", "the last step has succeeded, but its changes to the state are lost")
)

// Causes for which a saga gives up, besides the errors of its steps.
var (
	// ErrTimeout means that an attempt has exceeded [Step].Timeout, or that an awaited signal
	// or a permit didn't arrive in time.
	ErrTimeout = codec.NewError("troupe.saga.Timeout", "timeout")
	// ErrDeadline means that the saga has exceeded [Config].Deadline.
	ErrDeadline = codec.NewError("troupe.saga.Deadline", "the deadline of the saga has passed")
	// ErrMaxVisits means that a loop would have run a step more than [Config].MaxVisits times.
	ErrMaxVisits = codec.NewError("troupe.saga.MaxVisits", "too many visits")
	// ErrCancelled means that the saga was cancelled with [Type.Cancel] or [Type.Compensate].
	ErrCancelled = codec.NewError("troupe.saga.Cancelled", "cancelled")
)

// resultLost returns an [ErrResultLost] with the text of cause. It doesn't wrap the cause, because
// ErrInvalidValue or errTooLarge would tell the caller that its request was refused.
func resultLost(cause *failure) error { return fmt.Errorf("%w: %s", ErrResultLost, cause.Text) }

// errTooLarge marks the error for a state or signal that exceeds its size limit, so that it can be
// recognised as the caller's mistake.
var errTooLarge = codec.NewError("troupe.saga.TooLarge", "too large")

// lastActionInDoubt explains to an operator why a saga is parked instead of being compensated.
const lastActionInDoubt = "the last step may have taken effect, and had no Compensate function when the saga began; " +
	"retry the saga, skip the step if it has taken effect, or compensate the saga if it hasn't"

// Permanent wraps err to declare that the call was refused, and must not be retried because it would
// fail again. If an action returns such an error, the saga starts its compensations. If a
// compensation or [Config].Finally returns one, the saga is parked. Permanent(nil) is nil.
//
// A last step without a compensation must return it only if no attempt with the same [Call].Key has
// taken effect. The step's outcome stays unknown if err wraps a timeout, a lost connection or
// [ErrParked], or if the attempt's context was cancelled before it returned.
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

// mayHaveTakenEffect reports whether err shows that a call may have had an effect, even if a step has
// marked it as [Permanent]. The call may have run another saga.
func mayHaveTakenEffect(err error) bool {
	return clusterclass.Of(err) == errclass.InDoubt || outage.NoResponse(err) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, ErrParked) || errors.Is(err, ErrResultLost) || errors.Is(err, persistence.ErrRepeated)
}

// failure is an error in its stored form.
type failure struct {
	Text  string   `msgpack:"text"`
	Names []string `msgpack:"names,omitempty"` // registered names of the errors that the original wraps
}

// Limits on a stored error: the bytes of its text, and the number of wrapped errors whose names are
// kept.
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

// restore converts f back into an error. errors.Is matches the result against each registered error
// that the original wrapped.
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
