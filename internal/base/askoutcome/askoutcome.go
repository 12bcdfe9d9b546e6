package askoutcome

import (
	"errors"

	"github.com/troupe-go/troupe/codec"
)

// ErrHandled matches the errors of [Handled].
var ErrHandled = errors.New("a handler has had the request")

// Handled marks the error of a request that may have had an effect. The text and all matches of err remain.
// Handled(nil) is nil.
func Handled(err error) error {
	if err == nil || errors.Is(err, ErrHandled) {
		return err
	}
	return handledError{err}
}

type handledError struct{ error }

func (e handledError) Unwrap() error      { return e.error }
func (handledError) Is(target error) bool { return target == ErrHandled }

// Refusals match the errors with which the layers above package actor refuse a request without an effect.
var Refusals = []error{
	named("persistence.Unavailable"), named("breaker.Open"), named("router.NoRoutee"), named("router.Busy"),
	named("client.BufferFull"), named("delivery.NoDemand"),
}

// LeaseRefusals are like [Refusals], but only the components of a cluster take them for temporary.
var LeaseRefusals = []error{named("lease.Held"), named("lease.Changed")}

func named(name string) error { return codec.NewError("troupe."+name, name) }
