package askoutcome

import (
	"context"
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

// ReleaserKey is the key under which an actor.Context has a [Releaser] as a value.
type ReleaserKey struct{}

// Releaser belongs to the turn of its actor.
type Releaser interface{ Release() }

// Release says that the actor's handling of the current request has had no effect. ctx is the actor.Context of the turn.
// Call Release before the request is passed on or refused. If another actor has handled the request before, Release does nothing.
func Release(ctx context.Context) {
	if r, ok := ctx.Value(ReleaserKey{}).(Releaser); ok {
		r.Release()
	}
}
