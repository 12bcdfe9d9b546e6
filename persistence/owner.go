package persistence

import (
	"errors"
	"fmt"
)

// OwnerError reports that a journal belongs to a different cluster than the caller's. It wraps
// [ErrFenced].
type OwnerError struct {
	// Owner identifies the cluster that owns the journal.
	Owner string
	// Caller is the owner named by the process that tried to open the journal or to write
	// to it; empty if it named none.
	Caller string
}

// Error names the journal's owner, and explains how to resolve the conflict.
func (e *OwnerError) Error() string {
	if e.Caller == "" {
		return fmt.Sprintf("the journal belongs to %q, and nobody else may write to it; set Config.Owner, or in package troupe Settings.Store.Owner", e.Owner)
	}
	return fmt.Sprintf("the journal belongs to %q, and %q may not write to it; use a journal of your own, or, "+
		"when nothing of %q runs any more, take it over with Config.TakeOverFrom, or in package troupe with -take-over-from", e.Owner, e.Caller, e.Owner)
}

// Unwrap returns ErrFenced.
func (e *OwnerError) Unwrap() error { return ErrFenced }

// IsOwned reports whether err wraps an [*OwnerError].
func IsOwned(err error) bool {
	var owner *OwnerError
	return errors.As(err, &owner)
}

// CheckOwner returns an [*OwnerError] unless caller may write to a journal that belongs
// to owner; both may be empty. Stores call it in every transaction that writes.
func CheckOwner(owner, caller string) error {
	if owner != caller {
		return &OwnerError{Owner: owner, Caller: caller}
	}
	return nil
}
