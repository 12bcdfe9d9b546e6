package codec

import (
	"bytes"
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/troupe-go/troupe/internal/wire"
)

// Dialect is a registration option that selects the version of the built-in encodings for a type:
// the current one, or the legacy one that release 0.1 used. Payloads don't record their dialect.
// Without this option, a type is written in the current dialect, and the dialect of each payload is
// detected when it is read.
type Dialect uint8

const (
	// DialectCurrent always reads a type in the current dialect, without trying to detect legacy
	// payloads. Use it if the type was never stored in the legacy dialect, and the encoding of one
	// of its fields could be mistaken for that dialect.
	DialectCurrent Dialect = 1 + iota
	// DialectLegacy writes and reads a type as release 0.1 did. [Register] then accepts all types
	// that release 0.1 accepted, including types that lose data: unexported fields are dropped, for
	// example. Use it to keep a type whose values are already stored.
	DialectLegacy
)

func (d Dialect) apply(t *Type) error {
	if d != DialectCurrent && d != DialectLegacy {
		return fmt.Errorf("dialect %d is unknown; use codec.DialectCurrent or codec.DialectLegacy", d)
	}
	t.dialect = d
	return nil
}

// WithDialect returns a copy of s that decodes payloads in dialect d instead of detecting their
// dialect. A type that was registered with a [Dialect] keeps that dialect.
func (s Scope) WithDialect(d Dialect) Scope {
	s.nesting = uint16(d)<<8 | s.nesting&(borrowedBit|0xff)
	return s
}

// A decoder returns one of these errors when it finds that the payload isn't in the dialect that it
// is decoding.
var (
	errLegacyForm  = errors.New("the value is in the legacy dialect")
	errCurrentForm = errors.New("the value is in the current dialect")
)

// conclusive wraps a decoding error for a payload that is known to be in the current format. It
// stops [Type.retry] from trying the format of release 0.1.
type conclusive struct{ error }

func (c conclusive) Unwrap() error { return c.error }

// retry decodes body in the legacy dialect, after the current dialect has failed with the error
// first. It fixes the dialect for nested payloads too, because retrying each of them would double
// the work at every level.
func (t *Type) retry(s Scope, body []byte, first error) (any, error) {
	if _, stop := first.(conclusive); stop {
		return nil, first
	}
	msg, err := t.legacy(s.WithDialect(DialectLegacy), body)
	switch {
	case err == nil:
		return msg, nil
	case first == errLegacyForm && errors.Is(err, errCurrentForm):
		// Each decoder found signs of the other dialect. Use the current one, with detection off.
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
		t.dec, t.newDecoder = func(s Scope, body []byte) (any, error) { return dec(s.WithDialect(DialectCurrent), body) }, nil
		return nil
	case t.id == wire.EncodingWire || old.by != nil:
		return nil // these encodings are the same in both dialects
	}
	// An error means that the type has changed since release 0.1; its old fields are still read.
	_ = chooseLegacy(reg, &old)
	switch {
	case old.id == wire.EncodingBinary && t.id != wire.EncodingBinary:
		t.legacy = owning(reproducing(&old))
	case old.id != 0 && old.id != t.id:
		t.legacy = owning(old.dec)
	case t.id == wire.EncodingMsgpack:
		t.legacy = legacyDecoder(reg, t.goType)
	}
	return nil
}

// reproducing returns a strict decoder for t, which accepts a body only if re-encoding the decoded
// value yields the same bytes.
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

// chooseLegacy selects the encoding of t by the rules of the legacy dialect. Unlike [choose], it
// also uses encoding methods that are promoted from any embedded field.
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

// legacyJSON is the JSON serializer of the legacy dialect. Unlike [JSON], it accepts types that
// lose data.
type legacyJSON struct{ jsonOf }

func (legacyJSON) Check(typ reflect.Type) error { return checkLegacy(typ, "json") }

func inLegacyDialect(s Serializer) Serializer {
	if _, ok := s.(JSON); ok {
		return legacyJSON{}
	}
	return s
}

// chooseLegacyMsgpack sets up t to be encoded by the msgpack library, as in release 0.1.
func chooseLegacyMsgpack(reg *Registry, t *Type) error {
	typ, sizeMax := t.goType, t.sizeMax
	if err := checkLegacy(typ, "msgpack"); err != nil {
		return err
	}
	t.how, t.id, t.dec = "msgpack", wire.EncodingMsgpack, legacyDecoder(reg, typ)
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
