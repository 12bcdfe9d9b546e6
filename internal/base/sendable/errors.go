package sendable

import (
	"errors"
	"fmt"
	"reflect"
)

// WatchError wraps the error of a component's reply, so that it notices when a program relies on what another node wouldn't
// receive. remote is err after encoding and decoding.
func (c *Checker) WatchError(component string, err, remote error) error {
	return &watchedError{error: err, remote: remote, check: c, component: component}
}

// watchedError is the error of a component's reply.
type watchedError struct {
	error
	remote    error // what another node would receive
	check     *Checker
	component string
}

func (e *watchedError) Unwrap() error { return e.error }

// Is reports a target that only the original error matches. The match itself is left to Unwrap.
func (e *watchedError) Is(target error) bool {
	if errors.Is(e.error, target) && !errors.Is(e.remote, target) {
		e.report(reflect.TypeOf(target), fmt.Sprintf("%q", target))
	}
	return false
}

// As is Is for the types of a program's errors.
func (e *watchedError) As(target any) bool {
	typ := reflect.TypeOf(target).Elem()
	if typ.Kind() != reflect.Interface && !IsOwn(typ) && !errors.As(e.remote, target) && errors.As(e.error, target) {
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
