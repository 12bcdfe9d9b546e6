package codec

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Limits for registered errors.
const (
	maxErrors    = 1000
	maxErrorName = 200
)

// RegisterError gives an existing error a stable name, so that errors.Is recognises it on other
// nodes too: it arrives there as the error registered under the same name. Errors created with
// [NewError] already have a name, and need no registration. RegisterError fails with [ErrClash] if
// the name or the error is already registered differently; the same pair may be registered again. A
// registry accepts 1000 errors, with names of up to 200 bytes. The error must be comparable, like
// those from errors.New.
func RegisterError(reg *Registry, name string, err error) error {
	switch {
	case err == nil || name == "" || len(name) > maxErrorName:
		return fmt.Errorf("register error %.40q: an error and a name of 1 to %d bytes are needed", name, maxErrorName)
	case !reflect.ValueOf(err).Comparable():
		return fmt.Errorf("register error %q: a %T can't be compared; register an error from errors.New, and wrap it in yours", name, err)
	}
	reg.registerMu.Lock()
	defer reg.registerMu.Unlock()
	old := concurrent.Load(&reg.errors)
	next := map[string]error{}
	if old != nil {
		for known, e := range *old { //det:ok at most one has the error
			if known != name && e == err {
				return fmt.Errorf("register error %q: %w: it is already registered as %q", name, ErrClash, known)
			}
		}
		maps.Copy(next, *old)
	}
	if e, taken := next[name]; taken && e != err {
		return fmt.Errorf("register error %q: %w: it is the name of %q", name, ErrClash, e.Error())
	}
	next[name] = err
	if len(next) > maxErrors {
		return fmt.Errorf("register error %q: the limit of %d errors is reached", name, maxErrors)
	}
	concurrent.Store(&reg.errors, &next)
	return nil
}

// NewError is errors.New for errors that are sent to other nodes. The name, of up to 200
// bytes, must be unique and must never change:
//
//	var ErrSoldOut = codec.NewError("shop.SoldOut", "sold out")
//
// On every node, errors.Is recognises the error in errors from other nodes.
func NewError(name, text string) error {
	return &namedError{name: name[:min(len(name), maxErrorName)], text: text}
}

// namedError is the error type of [NewError]. errors.Is matches any two namedErrors with the same
// name.
type namedError struct{ name, text string }

func (e *namedError) Error() string { return e.text }

// Is compares names, because the error is a different value on another node.
func (e *namedError) Is(target error) bool {
	other, ok := target.(*namedError)
	return ok && other.name == e.name
}

// ErrorNames returns the sorted names of all errors in err's tree that were created with [NewError]
// or registered with [RegisterError].
func (r *Registry) ErrorNames(err error) []string {
	names := ownNames(err, nil)
	if known := concurrent.Load(&r.errors); known != nil {
		for name, e := range *known { //det:ok sorted below
			if errors.Is(err, e) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ownNames appends to names the name of each error in err's tree that was created by [NewError].
func ownNames(err error, names []string) []string {
	switch e := err.(type) {
	case *namedError:
		names = append(names, e.name)
	case interface{ Unwrap() error }:
		names = ownNames(e.Unwrap(), names)
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			names = ownNames(inner, names)
		}
	}
	return names
}

// ErrorNamed returns the error that is registered under the name. If there is none, it
// returns one that errors.Is matches with the [NewError] error of that name.
func (r *Registry) ErrorNamed(name string) error {
	if known := concurrent.Load(&r.errors); known != nil {
		if err, ok := (*known)[name]; ok {
			return err
		}
	}
	return NewError(name, name)
}
