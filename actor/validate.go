package actor

import (
	"fmt"
	"reflect"
	"time"
)

// isNil reports whether v is nil, or holds a nil pointer or a nil function.
func isNil(v any) bool {
	if v == nil {
		return true
	}
	switch r := reflect.ValueOf(v); r.Kind() {
	case reflect.Pointer, reflect.Func:
		return r.IsNil()
	}
	return false
}

// setting is a numeric configuration value with its name, for error messages.
type setting struct {
	name string
	v    int64
}

func length(name string, d time.Duration) setting { return setting{name, int64(d)} }

// notNegative returns an error that names the first negative setting, if there is one.
func notNegative(settings ...setting) error {
	for _, s := range settings {
		if s.v < 0 {
			return fmt.Errorf("%s must not be negative", s.name)
		}
	}
	return nil
}
