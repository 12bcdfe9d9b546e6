package codec

import (
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// This file decodes the legacy dialect of msgpack, which is the output of the msgpack library.
// Unlike the library's decoder, the plans here refuse numbers that don't fit, and return times in
// UTC.

// legacyPlanner builds the encoder and decoder of each type for [DialectLegacy], the format of
// release 0.1. Decoding is implemented here, and encoding is left to the msgpack library.
type legacyPlanner struct {
	plans map[reflect.Type]*plan
}

func legacyPlanFor(typ reflect.Type) *plan {
	return legacyPlanner{map[reflect.Type]*plan{}}.plan(typ)
}

func packByLibrary(w *packWriter, v reflect.Value) error { return w.enc.EncodeValue(v) }

func unpackByLibrary(r *packReader, v reflect.Value) error {
	return r.withLibrary(func(d *msgpack.Decoder) error { return d.DecodeValue(v) })
}

func (pl legacyPlanner) plan(typ reflect.Type) *plan {
	if p := pl.plans[typ]; p != nil {
		return p
	}
	p := &plan{typ: typ, enc: packByLibrary}
	pl.plans[typ] = p // cache the plan first, because the type may contain itself
	p.dec = pl.decoder(typ)
	if typ.PkgPath() != "" && typ != reflect.TypeFor[time.Time]() {
		p.dec = orRegistered(p.dec)
	}
	return p
}

// orRegistered wraps dec with a fallback to the msgpack library for values of an unexpected msgpack
// type. Only the library knows the custom decoders that the program added with msgpack.Register and
// msgpack.RegisterExt.
func orRegistered(dec func(*packReader, reflect.Value) error) func(*packReader, reflect.Value) error {
	return func(r *packReader, v reflect.Value) error {
		at := r.off
		err := dec(r, v)
		if err != nil && r.off == at && !errors.Is(err, errInternTag) && unpackByLibrary(r, v) == nil {
			return nil
		}
		return err
	}
}

func (pl legacyPlanner) decoder(typ reflect.Type) func(*packReader, reflect.Value) error {
	if typ == reflect.TypeFor[time.Time]() {
		return unpackLegacyTime
	}
	if own := legacyFormat(typ); own == &marshalFormat {
		return unpackByLibrary // the type may be an extension
	} else if own != nil {
		return decoderOf(own)
	}
	if dec := scalarPlan(typ.Kind()).dec; dec != nil && typ.Kind() != reflect.String {
		return dec
	}
	switch kind := typ.Kind(); {
	case kind == reflect.String:
		return unpackLegacyString
	case kind == reflect.Interface:
		return unpackLegacyInterface
	case kind == reflect.Pointer:
		return unpackPointer(pl.plan(typ.Elem()))
	case kind == reflect.Slice && isBytes(typ):
		return unpackBytes
	case kind == reflect.Slice:
		return unpackSlice(typ, pl.plan(typ.Elem()))
	case kind == reflect.Array && isBytes(typ):
		return unpackByteArray
	case kind == reflect.Array:
		return unpackArray(pl.plan(typ.Elem()))
	case kind == reflect.Map:
		return unpackEntries(typ, pl.plan(typ.Key()), pl.plan(typ.Elem()))
	case kind == reflect.Struct && !(hasWireMethod(typ) && checkLegacy(typ, "msgpack") != nil):
		return pl.structure(typ).unpack
	}
	return func(r *packReader, v reflect.Value) error { return r.unexpected(typ) }
}

func isBytes(typ reflect.Type) bool {
	return (typ.Kind() == reflect.Slice || typ.Kind() == reflect.Array) && typ.Elem().Kind() == reflect.Uint8
}

func hasWireMethod(typ reflect.Type) bool {
	return reflect.PointerTo(typ).Implements(wireFormat.decode.by)
}

// legacyFormat returns the [format] (pair of methods) with which the msgpack library would decode
// typ, or nil if typ has no decoding method that the library calls.
func legacyFormat(typ reflect.Type) *format {
	for _, f := range []*format{&msgpackFormat, &marshalFormat, &binaryFormat, &textFormat} {
		if reflect.PointerTo(typ).Implements(f.decode.by) {
			return f
		}
	}
	return nil
}

// unpackLegacyTime decodes a time in the legacy dialect. It also accepts the output of
// time.Time.MarshalBinary, which was stored for structs that embedded a time.Time.
func unpackLegacyTime(r *packReader, v reflect.Value) error {
	if !msgpcode.IsBin(r.buf[r.off]) {
		return unpackTime(r, v)
	}
	var t time.Time
	err := r.passBytes(&t, t.UnmarshalBinary)
	v.Set(reflect.ValueOf(t.UTC()))
	return err
}

// unpackLegacyInterface reads a field of type any, or of type error, which was stored as text.
func unpackLegacyInterface(r *packReader, v reflect.Value) (err error) {
	var value any
	if isReference(r.buf[r.off:]) {
		value, err = r.legacyString(false)
	} else {
		err = r.withLibrary(func(d *msgpack.Decoder) (err error) {
			value, err = d.DecodeInterfaceLoose()
			return err
		})
	}
	if err != nil || value == nil {
		return err
	}
	return setInterface(v, inUTC(value))
}

func setInterface(v reflect.Value, value any) error {
	if text, ok := value.(string); ok && v.Type() == reflect.TypeFor[error]() {
		value = errors.New(text)
	}
	if !reflect.TypeOf(value).Implements(v.Type()) {
		return fmt.Errorf("a %T does not fit into a %v", value, v.Type())
	}
	v.Set(reflect.ValueOf(value))
	return nil
}

// inUTC converts all times in value, the decoded content of a field of type any, to UTC. It
// modifies slices and maps in place.
func inUTC(value any) any {
	switch v := value.(type) {
	case time.Time:
		return v.UTC()
	case []any:
		for i := range v {
			v[i] = inUTC(v[i])
		}
	case map[string]any:
		for k := range v { //det:ok a map again
			v[k] = inUTC(v[k])
		}
	}
	return value
}

type legacyStruct struct {
	packStruct
	// currentOnly marks the field names that the current encoding writes, but the encoding of
	// release 0.1 doesn't.
	currentOnly map[string]bool
	// promoted is the struct's only field with a decoding method, or nil. If that field was once
	// embedded, its method may have encoded the whole struct.
	promoted *packField
}

func (pl legacyPlanner) structure(typ reflect.Type) *legacyStruct {
	s := &legacyStruct{packStruct: packStruct{typ: typ, byName: map[string]*packField{}}, currentOnly: map[string]bool{}}
	layout := legacyLayoutOf(typ)
	planned := func(f field) *packField { return newPackField(f, legacyStringField(f, pl.plan(f.typ))) }
	var withMethod []*packField
	for _, f := range layout.list {
		s.fields = append(s.fields, planned(f))
		if legacyFormat(f.typ) != nil {
			withMethod = append(withMethod, s.fields[len(s.fields)-1])
		}
	}
	if len(withMethod) == 1 && !hasWireMethod(typ) {
		s.promoted = withMethod[0]
	}
	for name, f := range layout.byName { //det:ok a map again
		s.byName[name] = planned(f)
	}
	current, _, _ := fieldsOf(typ, "") // none if the current dialect refuses the struct
	for _, f := range current {
		s.currentOnly[f.name] = s.byName[f.name] == nil
		if f.alias != "" && s.byName[f.alias] == nil {
			s.byName[f.alias] = s.byName[f.name]
		}
	}
	return s
}

func (s *legacyStruct) unpack(r *packReader, v reflect.Value) error {
	if s.promoted != nil && msgpcode.IsBin(r.buf[r.off]) {
		// When this value was stored, the field was embedded, and its promoted method encoded the
		// whole struct. The user has since named the field, as Register's error message advises.
		return s.promoted.unpack(r, v)
	}
	n, ok := r.mapLen()
	if !ok {
		return s.packStruct.unpack(r, v) // nil or an array
	}
	for range n {
		name, err := r.legacyString(false)
		switch f := s.byName[name]; {
		case err != nil:
		case f != nil:
			err = f.unpack(r, v)
		case s.currentOnly[name]:
			err = within(name, errCurrentForm)
		default:
			err = r.skipLegacyField()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (f *packField) unpack(r *packReader, strct reflect.Value) error {
	v := f.make(strct)
	if v.CanSet() {
		v.SetZero() // two fields may have been stored under one name; the last wins
	}
	if err := f.plan.dec(r, v); err != nil {
		return within(f.goName, err)
	}
	return nil
}
