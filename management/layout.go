package management

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/failure/contain"
)

// layout lists the fields of a struct type that encoding/json would encode, and the names of the
// unexported fields that it would skip.
type layout struct {
	fields     []jsonField
	unexported []string
}

type jsonField struct {
	name                        string
	index                       []int
	tagged                      bool // the field's JSON name comes from its struct tag
	omitEmpty, omitZero, quoted bool
}

func layoutOf(t reflect.Type) layout {
	var l layout
	l.collect(t, nil, []reflect.Type{t})
	all := slices.Clone(l.fields)
	l.fields = slices.DeleteFunc(l.fields, func(f jsonField) bool { return slices.ContainsFunc(all, f.isHiddenBy) })
	return l
}

// collect adds the fields of the struct type t to l, including promoted fields. index is the field
// index path from the outermost struct to t. enclosing lists the types on that path, so that
// recursive embedding terminates.
func (l *layout) collect(t reflect.Type, index []int, enclosing []reflect.Type) {
	for f := range t.Fields() {
		tag, inner := f.Tag.Get("json"), f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		name, rest, _ := strings.Cut(tag, ",")
		options, at := strings.Split(rest, ","), append(slices.Clip(index), f.Index[0])
		embedded := f.Anonymous && inner.Kind() == reflect.Struct
		switch {
		case tag == "-" || f.Name == "_":
		case embedded && name == "":
			if !slices.Contains(enclosing, inner) {
				l.collect(inner, at, append(slices.Clip(enclosing), inner))
			}
		case !f.IsExported() && !embedded:
			l.unexported = append(l.unexported, f.Name)
		default:
			l.fields = append(l.fields, jsonField{
				name: cmp.Or(name, f.Name), index: at, tagged: name != "", quoted: slices.Contains(options, "string") && isScalar(inner),
				omitEmpty: slices.Contains(options, "omitempty"), omitZero: slices.Contains(options, "omitzero"),
			})
		}
	}
}

func isScalar(t reflect.Type) bool {
	return (t.Kind() <= reflect.Float64 || t.Kind() == reflect.String) && !encodesItself(t)
}

// isHiddenBy reports whether encoding/json would omit f because other has the same JSON name and
// equal or higher precedence.
func (f jsonField) isHiddenBy(other jsonField) bool {
	if other.name != f.name || slices.Equal(other.index, f.index) {
		return false
	}
	return len(other.index) < len(f.index) || len(other.index) == len(f.index) && (other.tagged || !f.tagged)
}

// omits reports whether the field's omitempty or omitzero option excludes the value v from the
// JSON.
func (f jsonField) omits(v reflect.Value) bool {
	return f.omitEmpty && isEmpty(v) || f.omitZero && isZero(v)
}

func isEmpty(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Array, reflect.Map, reflect.Slice, reflect.String:
		return v.Len() == 0
	case reflect.Struct:
		return false
	}
	return v.IsZero()
}

// isZero reports whether the JSON option omitzero would omit the field value v. It uses v's IsZero
// method if there is one. If that method panics, isZero returns true, so that a value that may be
// meant to be omitted isn't displayed.
func isZero(v reflect.Value) (zero bool) {
	defer contain.Panic(func(*actor.PanicError) { zero = true })
	asked := v
	if k := v.Kind(); k != reflect.Pointer && k != reflect.Interface {
		asked = v.Addr()
	}
	if z, ok := reflect.TypeAssert[interface{ IsZero() bool }](asked); ok && !isNil(asked) {
		return z.IsZero()
	}
	return v.IsZero()
}

func isNil(v reflect.Value) bool {
	k := v.Kind()
	return (k == reflect.Pointer || k == reflect.Interface || k == reflect.Map || k == reflect.Slice) && v.IsNil()
}

// encodesItself reports whether a type, or a pointer to that type, has a marshaler.
func encodesItself(t reflect.Type) bool {
	// If t is a pointer, this has no methods; the renderer checks again after dereferencing.
	t = reflect.PointerTo(t)
	return t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}
