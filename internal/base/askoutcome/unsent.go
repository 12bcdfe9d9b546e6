package askoutcome

import "errors"

// ErrUnsent matches the errors of [Unsent]. The mark
// doesn't travel, so other nodes take the outcome for unknown.
var ErrUnsent = errors.New("the message has never left this node")

// Unsent marks the error of a message that has waited in a buffer, and will never leave this node. The text and all matches of
// err remain. Unsent(nil) is [ErrUnsent].
func Unsent(err error) error {
	if err == nil {
		return ErrUnsent
	}
	return unsentError{err}
}

type unsentError struct{ error }

func (e unsentError) Unwrap() error      { return e.error }
func (unsentError) Is(target error) bool { return target == ErrUnsent }

// Beside returns the errors that err wraps beside those of [Unsent].
func Beside(err error) (others []error) {
	if !errors.Is(err, ErrUnsent) {
		return []error{err}
	}
	switch e := err.(type) {
	case unsentError:
	case interface{ Unwrap() error }:
		return Beside(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			others = append(others, Beside(inner)...)
		}
	}
	return others
}
