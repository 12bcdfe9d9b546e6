package inspection

import (
	"fmt"
	"reflect"
	"runtime"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/jsonrules"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// HasMethod reports whether t or a pointer to t implements actor.Inspector. t may be nil.
func HasMethod(t reflect.Type) bool {
	inspector := reflect.TypeFor[actor.Inspector]()
	return t != nil && (t.Implements(inspector) || reflect.PointerTo(t).Implements(inspector))
}

// Apply returns the result of the Inspect method of v, or v if it has no such method. Its error
// doesn't quote the program's panic value, which may contain the hidden data.
func Apply(v any) (shown any, err error) {
	if !HasMethod(reflect.TypeOf(v)) {
		return v, nil
	}
	defer contain.Panic(func(p *actor.PanicError) {
		err = fmt.Errorf("the Inspect method of %T has panicked", v)
		if cause, ok := p.Value.(runtime.Error); ok {
			err = fmt.Errorf("%w: %w", err, cause)
		}
	})
	if i, ok := v.(actor.Inspector); ok {
		return i.Inspect(), nil
	}
	return jsonrules.PointerTo(v).(actor.Inspector).Inspect(), nil
}

// ApplyAll is like [Apply], but continues while the result is of another type with an Inspect method.
// It uses the method of each type once, because a method may return a cleaned copy of its receiver.
func ApplyAll(v any) (shown any, err error) {
	var applied []reflect.Type
	for t := reflect.TypeOf(v); HasMethod(t); t = reflect.TypeOf(v) {
		if t.Kind() == reflect.Pointer {
			t = t.Elem()
		}
		if slices.Contains(applied, t) {
			break
		}
		applied = append(applied, t)
		if v, err = Apply(v); err != nil {
			return nil, err
		}
	}
	return v, nil
}

// IsRepeated reports whether result, which the Inspect method of a value has returned, equals one of the
// results that enclose that value. The method then wraps a cleaned copy of its receiver, and would wrap
// that copy again and again, so the caller must show the value itself.
func IsRepeated(enclosing []any, result any) bool {
	return slices.ContainsFunc(enclosing, func(outer any) bool { return reflect.DeepEqual(outer, result) })
}
