package asks

import (
	"errors"

	"github.com/troupe-go/troupe/codec"
)

// ErrHandled is the errors.Is target for errors wrapped by [MarkHandled]. A match means that a
// handler has received the request, so the request may have had an effect.
var ErrHandled = errors.New("a handler has had the request")

// MarkHandled wraps err to indicate that the failed request may have had an effect. The result has
// the same text as err, and matches [ErrHandled] as well as every error that err matches.
// MarkHandled(nil) is nil.
func MarkHandled(err error) error {
	if err == nil || errors.Is(err, ErrHandled) {
		return err
	}
	return handledError{err}
}

type handledError struct{ error }

func (e handledError) Unwrap() error      { return e.error }
func (handledError) Is(target error) bool { return target == ErrHandled }

// Refusals lists errors.Is targets for the errors with which the packages above package actor
// refuse a request before it has any effect. The targets match by wire name, so those packages
// needn't be imported.
var Refusals = []error{
	named("persistence.Unavailable"), named("breaker.Open"), named("router.NoRoutee"), named("router.Busy"),
	named("client.BufferFull"), named("delivery.NoDemand"),
}

// LeaseRefusals lists errors.Is targets for refused lease operations. Like [Refusals], these errors
// mean that the request had no effect, but only cluster components treat them as temporary.
var LeaseRefusals = []error{named("lease.Held"), named("lease.Changed")}

func named(name string) error { return codec.NewError("troupe."+name, name) }

// Reworded is an error that has another text than Err, but otherwise the same meaning, also after it
// has been sent to another node.
type Reworded struct {
	Err  error
	Text string
}

// Error returns e.Text.
func (e Reworded) Error() string { return e.Text }

// Unwrap returns e.Err.
func (e Reworded) Unwrap() error { return e.Err }
