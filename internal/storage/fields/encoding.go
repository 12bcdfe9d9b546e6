package fields

import (
	"bytes"
	"encoding/json"
	"reflect"
	"time"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/base/jsonrules"
	"github.com/troupe-go/troupe/internal/wire"
)

// Encoding tells other packages which parts of a Go type msgpack or JSON stores. The zero Encoding
// stands for the other formats, which don't reveal that. Encodings can be compared with ==.
type Encoding struct{ syntax syntax }

// EncodingOf returns the encoding of a registered type.
func EncodingOf(t *codec.Type) Encoding {
	switch t.EncodingID() {
	case wire.EncodingMsgpack:
		return Encoding{msgpack{}}
	case wire.EncodingJSON:
		return Encoding{jsonText{}}
	}
	return Encoding{}
}

// IsOpaque reports whether the program's own code decides what is stored of a value of type t.
func (e Encoding) IsOpaque(t reflect.Type) bool {
	return e.syntax == nil || e.syntax.decodesItself(reflect.PointerTo(t))
}

// Omits reports whether f, a field of a struct that isn't opaque, is never stored.
func (e Encoding) Omits(f reflect.StructField) bool {
	return e.syntax.declare(f).ignored || !f.IsExported() && (!f.Anonymous || dereferenced(f.Type).Kind() != reflect.Struct)
}

// OmitsByMethod returns a function that reports whether a value of the field f is left out, if the
// program's own IsZero method decides that. Otherwise it returns nil. A value that encodes itself counts
// as stored if the zero value has the same JSON, and a time always does, because only its zone can differ.
func (e Encoding) OmitsByMethod(f reflect.StructField) func(reflect.Value) bool {
	if e.syntax != (jsonText{}) || f.Type == reflect.TypeFor[time.Time]() {
		return nil
	}
	member := jsonrules.FieldOf(f)
	switch {
	case !member.UsesIsZero():
		return nil
	case !e.IsOpaque(f.Type):
		return member.Omits
	}
	return func(v reflect.Value) bool { return member.Omits(v) && !v.IsZero() && !isWrittenAsZero(v) }
}

// isWrittenAsZero reports whether v has the JSON of its type's zero value. The encoder has omitted both, so
// the program's marshaler may not expect them.
func isWrittenAsZero(v reflect.Value) (same bool) {
	defer func() { same = recover() == nil && same }()
	written, err := json.Marshal(jsonrules.PointerTo(v.Interface()))
	zero, zeroErr := json.Marshal(reflect.New(v.Type()).Interface())
	return err == nil && zeroErr == nil && bytes.Equal(written, zero)
}

// DecodesItself reports whether t has a method with which msgpack or JSON would decode it.
func DecodesItself(t reflect.Type) bool {
	return Encoding{msgpack{}}.IsOpaque(t) || Encoding{jsonText{}}.IsOpaque(t)
}
