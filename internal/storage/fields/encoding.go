package fields

import (
	"reflect"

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
// program's own IsZero method decides that. Otherwise it returns nil.
func (e Encoding) OmitsByMethod(f reflect.StructField) func(reflect.Value) bool {
	if e.syntax != (jsonText{}) {
		return nil
	}
	if member := jsonrules.FieldOf(f); member.UsesIsZero() {
		return member.Omits
	}
	return nil
}

// DecodesItself reports whether t has a method with which msgpack or JSON would decode it.
func DecodesItself(t reflect.Type) bool {
	return Encoding{msgpack{}}.IsOpaque(t) || Encoding{jsonText{}}.IsOpaque(t)
}
