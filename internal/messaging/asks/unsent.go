package asks

import "errors"

// ErrUnsent is the errors.Is target for errors wrapped by [MarkUnsent]. A match means that the
// message never left this node. The wrapper is lost when the error is sent to another node, which
// therefore treats the outcome as in doubt.
var ErrUnsent = errors.New("the message has never left this node")

// MarkUnsent wraps err to indicate that a buffered message has not left this node and never will.
// The result has the same text as err, and matches [ErrUnsent] as well as every error that err
// matches. MarkUnsent(nil) is [ErrUnsent].
func MarkUnsent(err error) error {
	if err == nil {
		return ErrUnsent
	}
	return unsentError{err}
}

type unsentError struct{ error }

func (e unsentError) Unwrap() error      { return e.error }
func (unsentError) Is(target error) bool { return target == ErrUnsent }

// Unmarked returns the branches of err's tree that [MarkUnsent] has not marked. For example, for
// errors.Join(MarkUnsent(a), b) it returns b. If no part of err is marked, it returns err itself.
func Unmarked(err error) (others []error) {
	if !errors.Is(err, ErrUnsent) {
		return []error{err}
	}
	switch e := err.(type) {
	case unsentError:
	case interface{ Unwrap() error }:
		return Unmarked(e.Unwrap())
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			others = append(others, Unmarked(inner)...)
		}
	}
	return others
}
