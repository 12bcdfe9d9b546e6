package jsonrules

import (
	"encoding"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"math/bits"
	"reflect"

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// Methods is a set of the methods with which a value writes or reads its own JSON.
type Methods uint8

// The methods that encoding/json calls. Of several writers or readers, it prefers the first.
//
// MarshalJSONTo and UnmarshalJSONFrom may return errors.ErrUnsupported, after which the next method
// or the type's fields are used. They may also pass parts of the value back to the package, with its options.
const (
	MarshalJSONTo Methods = 1 << iota
	MarshalJSON
	AppendText
	MarshalText
	UnmarshalJSONFrom
	UnmarshalJSON
	UnmarshalText
)

// The groups of methods. Those for text turn a value into a JSON string, and the others into any JSON.
const (
	JSONWriters = MarshalJSONTo | MarshalJSON
	TextWriters = AppendText | MarshalText
	Writers     = JSONWriters | TextWriters
	JSONReaders = UnmarshalJSONFrom | UnmarshalJSON
	Readers     = JSONReaders | UnmarshalText
)

// declarations has an entry for each bit of Methods. The names are spelt out, because a call of
// reflect.Type.Method would make the linker keep all methods of the program.
var declarations = [...]struct {
	name string
	by   reflect.Type
}{
	{"MarshalJSONTo", reflect.TypeFor[jsonv2.MarshalerTo]()},
	{"MarshalJSON", reflect.TypeFor[json.Marshaler]()},
	{"AppendText", reflect.TypeFor[encoding.TextAppender]()},
	{"MarshalText", reflect.TypeFor[encoding.TextMarshaler]()},
	{"UnmarshalJSONFrom", reflect.TypeFor[jsonv2.UnmarshalerFrom]()},
	{"UnmarshalJSON", reflect.TypeFor[json.Unmarshaler]()},
	{"UnmarshalText", reflect.TypeFor[encoding.TextUnmarshaler]()},
}

// Has reports whether m contains at least one of the wanted methods.
func (m Methods) Has(wanted Methods) bool { return m&wanted != 0 }

// Preferred returns the name of the first method in m, which must not be empty, and the interface
// that declares it.
func (m Methods) Preferred() (name string, declaredBy reflect.Type) {
	d := declarations[bits.TrailingZeros8(uint8(m))]
	return d.name, d.by
}

// MethodsOf returns the methods of t, including those with a pointer receiver. Pointers and interfaces
// have none, because encoding/json asks the value within them. json.Number has none either: its methods
// only write and read its text as a number, so callers treat it as a basic type.
func MethodsOf(t reflect.Type) Methods { return methodSetsOf(t).ofPointer }

type methodSets struct{ ofValue, ofPointer Methods }

// methodCache maps a reflect.Type to its methodSets.
var methodCache concurrent.Map

func methodSetsOf(t reflect.Type) methodSets {
	if t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface || t == reflect.TypeFor[json.Number]() {
		return methodSets{}
	}
	if known, ok := methodCache.Load(t); ok {
		return known.(methodSets)
	}
	sets := methodSets{implementedBy(t), implementedBy(reflect.PointerTo(t))}
	methodCache.Store(t, sets)
	return sets
}

func implementedBy(t reflect.Type) (all Methods) {
	for i, d := range declarations {
		if t.Implements(d.by) {
			all |= 1 << i
		}
	}
	return all
}

// Place is a type at a position within an encoded value.
type Place struct {
	Type reflect.Type
	// Addressable is set for a value that is reached through a pointer or a slice, and not through a
	// map or an interface after that. Only there does the encoder call a method with a pointer receiver.
	Addressable bool
	Key         bool   // whether the value is the key of a map
	Inlined     *Field // the field that holds the value, if that is Embedded or a Collector
}

// Writers returns the methods that the encoder may call for the value at p.
func (p Place) Writers() Methods {
	sets := methodSetsOf(p.Type)
	if p.Addressable {
		sets.ofValue = sets.ofPointer
	}
	switch {
	case p.Inlined != nil, p.Key && p.Type.Kind() == reflect.String:
		return 0
	case p.Key:
		return sets.ofValue & TextWriters
	}
	return sets.ofValue & Writers
}

// IsKey reports whether every value of type t can be written as the key of a JSON object.
func IsKey(t reflect.Type) bool {
	return t.Kind() >= reflect.Int && t.Kind() <= reflect.Uintptr || t.Kind() == reflect.String || implementedBy(t).Has(TextWriters)
}

// Text calls the preferred one of the [TextWriters] of v, which must have one.
func Text(v any) ([]byte, error) {
	if appender, ok := v.(encoding.TextAppender); ok {
		return appender.AppendText(nil)
	}
	return v.(encoding.TextMarshaler).MarshalText()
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
