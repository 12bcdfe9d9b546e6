package mistake

import (
	"errors"
	"fmt"
	"reflect"
)

// WatchError wraps err, the error in a reply from component. The wrapper reports calls of errors.Is
// and errors.As that succeed locally but would fail on another node. remote is err after encoding
// and decoding.
func (c *SendChecker) WatchError(component string, err, remote error) error {
	return &watchedError{error: err, remote: remote, check: c, component: component}
}

// watchedError wraps the error in a component's reply, to detect matches that would fail if the
// error had been sent to another node.
type watchedError struct {
	error
	remote    error // the error as another node would decode it
	check     *SendChecker
	component string
}

func (e *watchedError) Unwrap() error { return e.error }

// Is notifies the observer if target matches the original error but wouldn't match on another node.
// It always returns false, so that errors.Is continues with Unwrap.
func (e *watchedError) Is(target error) bool {
	if errors.Is(e.error, target) && !errors.Is(e.remote, target) {
		e.report(reflect.TypeOf(target), fmt.Sprintf("%q", target))
	}
	return false
}

// As notifies the observer if target is a user-defined error type that matches the original error
// but wouldn't match on another node. It always returns false, so that errors.As continues with
// Unwrap.
func (e *watchedError) As(target any) bool {
	typ := reflect.TypeOf(target).Elem()
	if typ.Kind() != reflect.Interface && !IsOwnType(typ) && !errors.As(e.remote, target) && errors.As(e.error, target) {
		e.report(typ, "of type "+typ.String())
	}
	return false
}

func (e *watchedError) report(typ reflect.Type, what string) {
	c := e.check
	if _, again := c.errors.LoadOrStore(what, struct{}{}); !again {
		err := fmt.Errorf("the error %s, in a reply of %s, is recognized only on the node that made it: "+
			"register it with troupe.NamedError or codec.RegisterError", what, e.component)
		c.cfg.Report(typ, err)
	}
}
