package codec

import (
	"fmt"
	"reflect"
	"time"
)

// plan holds the functions that encode and decode the values of one Go type in msgpack.
// They are chosen at registration.
type plan struct {
	typ reflect.Type
	reg *Registry // finds the types of values in fields of type any
	enc func(w *packWriter, v reflect.Value) error
	// dec decodes the next msgpack value into v, which must be settable and zero.
	dec   func(r *packReader, v reflect.Value) error
	empty func(v reflect.Value) bool // reports whether omitempty omits v

	fields *packStruct // the struct's fields; nil unless the type is encoded field by field
	// scalar is the kind of a boolean, number or string without encoding methods. For all other
	// types it is reflect.Invalid.
	scalar reflect.Kind
}

// planner builds the msgpack plans for a registered type and all types within it. It refuses types
// whose values would change in a round trip.
type planner struct {
	reg   *Registry
	plans map[reflect.Type]*plan
	// foreign is set if a user's method writes msgpack directly. The writer can't track the nesting
	// of that output, so the complete body must be validated.
	foreign bool
}

// planFor builds the msgpack plan for typ, or for its element type if typ is a pointer. foreign
// reports whether users' methods write some of the msgpack, so that the output must be validated.
func planFor(reg *Registry, typ reflect.Type) (p *plan, foreign bool, err error) {
	pl := &planner{reg: reg, plans: map[reflect.Type]*plan{}}
	path := typ.String()
	if typ.Kind() == reflect.Pointer {
		path, typ = typ.Elem().String(), typ.Elem()
	}
	p, err = pl.plan(typ, path)
	return p, pl.foreign, err
}

func (pl *planner) plan(typ reflect.Type, path string) (*plan, error) {
	if p := pl.plans[typ]; p != nil {
		return p, nil
	}
	p := &plan{typ: typ, reg: pl.reg, empty: emptyBy(typ)}
	pl.plans[typ] = p // cache the plan first, because the type may contain itself
	if typ == reflect.TypeFor[time.Time]() {
		p.enc, p.dec = packTime, unpackTime
		return p, nil
	}
	own, err := msgpackPair(typ)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if own != nil {
		pl.foreign = pl.foreign || own.format == &msgpackFormat || own.format == &marshalFormat
		p.enc, p.dec = methodsOf(typ, own)
		p.dec = detecting(p, own)
		return p, nil
	}
	return p, pl.build(p, path)
}

// scalarPlan returns the encoder and decoder for a boolean, numeric or string kind. For other
// kinds, it returns the zero plan.
func scalarPlan(kind reflect.Kind) plan {
	switch kind {
	case reflect.Bool:
		return plan{enc: packBool, dec: unpackBool}
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return plan{enc: packInt, dec: unpackInt}
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return plan{enc: packUint, dec: unpackUint}
	case reflect.Float32:
		return plan{enc: packFloat32, dec: unpackFloat}
	case reflect.Float64:
		return plan{enc: packFloat64, dec: unpackFloat}
	case reflect.String:
		return plan{enc: packString, dec: unpackString}
	}
	return plan{}
}

func (pl *planner) build(p *plan, path string) error {
	if scalar := scalarPlan(p.typ.Kind()); scalar.dec != nil {
		p.enc, p.dec, p.scalar = scalar.enc, scalar.dec, p.typ.Kind()
		return nil
	}
	switch p.typ.Kind() {
	case reflect.Interface:
		return pl.buildAny(p, path)
	case reflect.Pointer:
		return pl.buildPointer(p, path)
	case reflect.Slice, reflect.Array:
		return pl.buildList(p, path)
	case reflect.Map:
		return pl.buildMap(p, path)
	case reflect.Struct:
		return pl.buildStruct(p, path)
	}
	return fmt.Errorf("%s is a %v and can't be encoded; leave it out with the tag `msgpack:\"-\"`", path, p.typ)
}

func (pl *planner) buildAny(p *plan, path string) error {
	if p.typ.NumMethod() > 0 {
		return fmt.Errorf("%s is the interface %v, and the bytes don't say which type it held; use a concrete type, "+
			"or any, which keeps the types of registered values", path, p.typ)
	}
	reg := pl.reg
	p.enc = func(w *packWriter, v reflect.Value) error {
		if v.IsNil() {
			w.buf = append(w.buf, packedNil)
			return nil
		}
		return w.any(reg, v.Elem())
	}
	p.dec = func(r *packReader, v reflect.Value) error {
		value, err := r.any(reg)
		if value != nil {
			v.Set(reflect.ValueOf(value))
		}
		return err
	}
	return nil
}

func (pl *planner) buildPointer(p *plan, path string) error {
	elem := p.typ.Elem()
	switch elem.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map, reflect.Interface:
		return fmt.Errorf("%s is a %v: a pointer to a nil value would arrive as a nil pointer; use a %v", path, p.typ, elem)
	}
	to, err := pl.plan(elem, path)
	if err != nil {
		return err
	}
	p.enc = func(w *packWriter, v reflect.Value) error {
		if v.IsNil() {
			w.buf = append(w.buf, packedNil)
			return nil
		}
		return to.enc(w, v.Elem())
	}
	p.dec = unpackPointer(to)
	return nil
}

func (pl *planner) buildList(p *plan, path string) error {
	if p.typ.Elem().Kind() == reflect.Uint8 {
		p.enc, p.dec = packBytes, unpackBytes
		if p.typ.Kind() == reflect.Array {
			p.enc, p.dec = packByteArray, unpackByteArray
		}
		return nil
	}
	elem, err := pl.plan(p.typ.Elem(), path)
	if err != nil {
		return err
	}
	p.enc = func(w *packWriter, v reflect.Value) error { return w.list(v, elem) }
	if p.typ.Kind() == reflect.Array {
		p.dec = unpackArray(elem)
	} else {
		p.dec = unpackSlice(p.typ, elem)
	}
	return nil
}

func (pl *planner) buildMap(p *plan, path string) error {
	if err := checkKey(p.typ.Key(), path); err != nil {
		return err
	}
	key, err := pl.plan(p.typ.Key(), path+" key")
	if err != nil {
		return err
	}
	elem, err := pl.plan(p.typ.Elem(), path)
	if err != nil {
		return err
	}
	p.enc, p.dec = packMap(p.typ, key, elem), unpackMap(p.typ, key, elem)
	return nil
}

// checkKey refuses key types whose values would not equal the original keys after decoding.
func checkKey(typ reflect.Type, path string) error {
	switch typ.Kind() {
	case reflect.Interface, reflect.Pointer, reflect.Chan:
		return fmt.Errorf("%s has keys that hold a %v, which does not arrive as the same key; use a concrete type without pointers", path, typ)
	case reflect.Array:
		return checkKey(typ.Elem(), path)
	case reflect.Struct:
		if own, err := msgpackPair(typ); own != nil || err != nil {
			return nil // it encodes itself, or is refused anyway
		}
		for i := range typ.NumField() {
			if f := typ.Field(i); f.IsExported() && typ != reflect.TypeFor[time.Time]() {
				if err := checkKey(f.Type, path); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// emptyBy returns a function that reports whether the tag option omitempty omits a value of typ. It
// omits zero values, and also empty slices and maps, which then decode as nil.
func emptyBy(typ reflect.Type) func(v reflect.Value) bool {
	if typ == reflect.TypeFor[time.Time]() {
		return func(v reflect.Value) bool { return timeIn(v).IsZero() }
	}
	switch typ.Kind() {
	case reflect.Slice, reflect.Map:
		return func(v reflect.Value) bool { return v.Len() == 0 }
	}
	return reflect.Value.IsZero
}

// pathError adds the path of the affected field, such as "Order.Price", to an encoding or decoding
// error.
type pathError struct {
	path string
	err  error
}

func (e *pathError) Error() string { return e.path + ": " + e.err.Error() }
func (e *pathError) Unwrap() error { return e.err }

// within adds the name of a field to the front of an error's path.
func within(name string, err error) error {
	if inner, ok := err.(*pathError); ok {
		return &pathError{name + "." + inner.path, inner.err}
	}
	return &pathError{name, err}
}
