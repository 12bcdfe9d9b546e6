package inspection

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

// Layout lists the fields of a struct type that encoding/json would encode, and the names of the
// unexported fields that it would skip. An embedded struct with an Inspect method counts as one field,
// because its promoted fields would bypass that method.
type Layout struct {
	Fields     []Field
	Unexported []string
}

// Field is a field of a struct, or of a struct that it embeds.
type Field struct {
	Name                string // name in the JSON
	Index               []int
	Type                reflect.Type
	Quoted              bool // the field's json tag has the ",string" option
	tagged              bool // the field's JSON name comes from its struct tag
	promotes            bool // encoding/json would write the fields of this embedded struct instead
	omitEmpty, omitZero bool
}

// LayoutOf returns the layout of the struct type t.
func LayoutOf(t reflect.Type) Layout {
	var l Layout
	l.collect(t, nil, []reflect.Type{t})
	all := slices.Clone(l.Fields)
	l.Fields = slices.DeleteFunc(l.Fields, func(f Field) bool { return !f.promotes && slices.ContainsFunc(all, f.isHiddenBy) })
	return l
}

// collect adds the fields of the struct type t to l, including promoted fields. index is the field
// index path from the outermost struct to t. enclosing lists the types on that path, so that
// recursive embedding terminates.
func (l *Layout) collect(t reflect.Type, index []int, enclosing []reflect.Type) {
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
		case embedded && name == "" && !HasMethod(inner):
			if !slices.Contains(enclosing, inner) {
				l.collect(inner, at, append(slices.Clip(enclosing), inner))
			}
		case !f.IsExported() && !embedded:
			l.Unexported = append(l.Unexported, f.Name)
		default:
			l.Fields = append(l.Fields, Field{
				Name: cmp.Or(name, f.Name), Index: at, Type: f.Type, tagged: name != "", promotes: embedded && name == "",
				Quoted:    slices.Contains(options, "string") && isScalar(inner),
				omitEmpty: slices.Contains(options, "omitempty"), omitZero: slices.Contains(options, "omitzero"),
			})
		}
	}
}

func isScalar(t reflect.Type) bool {
	return (t.Kind() <= reflect.Float64 || t.Kind() == reflect.String) && !EncodesItself(t) && !HasMethod(t)
}

// isHiddenBy reports whether encoding/json would omit f because other has the same JSON name and
// equal or higher precedence.
func (f Field) isHiddenBy(other Field) bool {
	if other.promotes || other.Name != f.Name || slices.Equal(other.Index, f.Index) {
		return false
	}
	return len(other.Index) < len(f.Index) || len(other.Index) == len(f.Index) && (other.tagged || !f.tagged)
}

// Omits reports whether the field's omitempty or omitzero option excludes the value v from the
// JSON.
func (f Field) Omits(v reflect.Value) bool {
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
		asked = Addressable(v).Addr()
	}
	if z, ok := reflect.TypeAssert[interface{ IsZero() bool }](asked); ok && !IsNil(asked) {
		return z.IsZero()
	}
	return v.IsZero()
}

// IsNil reports whether v is a nil pointer, interface, map or slice.
func IsNil(v reflect.Value) bool {
	k := v.Kind()
	return (k == reflect.Pointer || k == reflect.Interface || k == reflect.Map || k == reflect.Slice) && v.IsNil()
}

// EncodesItself reports whether a type, or a pointer to that type, has a marshaler.
func EncodesItself(t reflect.Type) bool {
	// If t is a pointer, this has no methods; callers check again after dereferencing.
	return hasMarshaler(reflect.PointerTo(t))
}

func hasMarshaler(t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// Addressable returns v, or a copy of it, on which methods with pointer receivers can be called.
func Addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() || !v.CanInterface() {
		return v
	}
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied
}
