package codec

import (
	"bytes"
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"sync"
)

// Dialect is the option that says which of the two generations of the built-in encodings a
// type uses. Payloads don't name their dialect. Without this option, a type is written in
// the current dialect, and the dialect of each payload is detected when it is read.
type Dialect uint8

const (
	// DialectCurrent turns detection off. Use it for a type that was never stored in the
	// legacy dialect, if the dialects are ambiguous for one of its fields.
	DialectCurrent Dialect = 1 + iota
	// DialectLegacy writes and reads a type as release 0.1 did. [Register] then accepts
	// what that commit accepted, including types that lose data: unexported fields are
	// dropped, for example. Use it to keep a type whose values are already stored.
	DialectLegacy
)

func (d Dialect) apply(t *Type) error {
	if d != DialectCurrent && d != DialectLegacy {
		return fmt.Errorf("dialect %d is unknown; use codec.DialectCurrent or codec.DialectLegacy", d)
	}
	t.dialect = d
	return nil
}

// WithDialect returns a scope for decoding payloads whose dialect is known, so that it isn't
// detected. A type that was registered with a [Dialect] keeps that dialect.
func (s Scope) WithDialect(d Dialect) Scope {
	s.nesting = uint16(d)<<8 | s.nesting&0xff
	return s
}

// These errors stop a decoder that finds evidence of the other dialect.
var (
	errLegacyForm  = errors.New("the value is in the legacy dialect")
	errCurrentForm = errors.New("the value is in the current dialect")
)

// conclusive marks an error after which the legacy dialect must not be tried.
type conclusive struct{ error }

func (c conclusive) Unwrap() error { return c.error }

// retry decodes a body in the legacy dialect, after the current dialect has failed with
// first. Nested payloads aren't retried again, so the work doesn't double with each level.
func (t *Type) retry(s Scope, body []byte, first error) (any, error) {
	if _, stop := first.(conclusive); stop {
		return nil, first
	}
	msg, err := t.legacy(s.WithDialect(DialectLegacy), body)
	switch {
	case err == nil:
		return msg, nil
	case first == errLegacyForm && errors.Is(err, errCurrentForm):
		return t.dec(s.WithDialect(DialectCurrent), body)
	case first == errLegacyForm, errors.Is(err, errInternTag):
		return nil, err
	}
	return nil, first
}

// chooseDialects selects the encoding of a type, and the decoder for its legacy payloads.
func chooseDialects(reg *Registry, t *Type) error {
	old := *t
	if t.dialect == DialectLegacy {
		return chooseLegacy(reg, t)
	}
	err := choose(reg, t)
	switch {
	case err != nil && chooseLegacy(reg, &old) == nil:
		return fmt.Errorf("%w (if values of this type are already stored, keep the type as it is and register it with the option codec.DialectLegacy)", err)
	case err != nil:
		return err
	case t.dialect == DialectCurrent:
		dec := t.dec
		t.dec, t.place = func(s Scope, body []byte) (any, error) { return dec(s.WithDialect(DialectCurrent), body) }, nil
		return nil
	case t.id == IDWire || old.by != nil:
		return nil // the same in both dialects
	}
	_ = chooseLegacy(reg, &old) // if it fails, the type has changed since; its old fields are still read
	switch {
	case old.id == IDBinary && t.id != IDBinary:
		t.legacy = reproducing(&old)
	case old.id != 0 && old.id != t.id:
		t.legacy = old.dec
	case t.id == IDMsgpack:
		t.legacy = legacyDecoder(reg, t.goType)
	}
	return nil
}

// reproducing returns a decoder that accepts only bodies that t would write itself.
func reproducing(t *Type) func(Scope, []byte) (any, error) {
	return func(s Scope, body []byte) (any, error) {
		msg, err := t.dec(s, body)
		if err != nil {
			return nil, err
		}
		if again, err := t.enc(s, nil, msg); err != nil || !bytes.Equal(again, body) {
			return nil, errCurrentForm
		}
		return msg, nil
	}
}

// chooseLegacy is choose for the legacy dialect, which takes any methods that a type has,
// promoted or not.
func chooseLegacy(reg *Registry, t *Type) error {
	if t.goType.Kind() == reflect.Interface {
		return choose(reg, t)
	}
	zero, target := reflect.Zero(t.goType).Interface(), t.decodeTarget()
	_, appends := zero.(Appender)
	_, pointerAppends := reflect.New(t.goType).Interface().(Appender)
	_, decodes := target.(Decoder)
	_, appendsBinary := zero.(encoding.BinaryAppender)
	_, decodesBinary := target.(encoding.BinaryUnmarshaler)
	_, protobuf := t.goType.MethodByName("ProtoReflect")
	switch s := reg.detect(t.goType, inLegacyDialect); {
	case t.by != nil:
		return chooseLegacySerializer(reg, t, t.by)
	case appends && decodes:
		chooseWire(t)
	case appends || pointerAppends || decodes:
		return errors.New("it needs AppendWire on the value and DecodeWire on the pointer")
	case s != nil:
		return chooseLegacySerializer(reg, t, s)
	case protobuf:
		return choose(reg, t)
	case appendsBinary && decodesBinary:
		chooseBinary(t)
	default:
		return chooseLegacyMsgpack(reg, t)
	}
	return nil
}

func chooseLegacySerializer(reg *Registry, t *Type, s Serializer) error {
	return chooseSerializer(reg, t, s, inLegacyDialect(s))
}

// legacyJSON is package encoding/json without the checks for lost data.
type legacyJSON struct{ jsonOf }

func (legacyJSON) Check(typ reflect.Type) error { return checkLegacy(typ, "json") }

func inLegacyDialect(s Serializer) Serializer {
	if _, ok := s.(JSON); ok {
		return legacyJSON{}
	}
	return s
}

// chooseLegacyMsgpack leaves the encoding of a type to the msgpack library.
func chooseLegacyMsgpack(reg *Registry, t *Type) error {
	typ, sizeMax := t.goType, t.sizeMax
	if err := checkLegacy(typ, "msgpack"); err != nil {
		return err
	}
	t.how, t.id, t.dec = "msgpack", IDMsgpack, legacyDecoder(reg, typ)
	t.enc = func(s Scope, b []byte, msg any) ([]byte, error) {
		v := reflect.ValueOf(msg)
		switch {
		case !v.IsValid() || v.Type() != typ:
			return b, notOf(msg, typ)
		case typ.Kind() != reflect.Pointer:
			addressable := reflect.New(typ).Elem() // for methods with pointer receivers
			addressable.Set(v)
			v = addressable
		case v.IsNil():
			return b, fmt.Errorf("a nil %v can't be encoded", typ)
		}
		out, err := reg.msgpack.pack(s, b, sizeMax, packByLibrary, v)
		if err != nil {
			return b, err
		}
		return out, checkStructure(out[len(b):])
	}
	return nil
}

// legacyDecoder returns the decoder for a type's msgpack payloads in the legacy dialect. Most
// programs never call it, so its plan is made on first use.
func legacyDecoder(reg *Registry, typ reflect.Type) func(Scope, []byte) (any, error) {
	pointer := typ.Kind() == reflect.Pointer
	if pointer {
		typ = typ.Elem()
	}
	planned := sync.OnceValue(func() *plan { return legacyPlanFor(typ) })
	return func(s Scope, body []byte) (any, error) {
		v := reflect.New(typ)
		if err := reg.msgpack.unpack(s, body, planned(), v.Elem()); err != nil {
			return nil, err
		}
		if pointer {
			return v.Interface(), nil
		}
		return v.Elem().Interface(), nil
	}
}
