package codec

import (
	"encoding/binary"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// flatPlan is a msgpack fast path for flat structs: those whose fields are booleans, numbers,
// strings, byte slices, times and other flat structs, and are never omitted. The map headers and
// keys of such a struct are known at registration, so its encoding alternates between constant
// bytes and field values.
//
// The fast path reports no errors. On anything unexpected, such as additional fields from another
// release, it falls back to the general [plan]. So only the general plan decides what is valid.
type flatPlan struct {
	steps []flatStep
	// tail holds the constant bytes after the last field value: the keys and headers of trailing
	// empty structs.
	tail []byte

	// wideHead is the header of the outermost map in msgpack's 32-bit form, which package
	// persistence stores. The decoder accepts it in place of the usual header.
	wideHead string
	headSize int // size of the outermost map's usual (shortest) header, in bytes
}

// flatStep describes one field value in a [flatPlan], with the constant bytes that precede it.
type flatStep struct {
	prefix   string // encoded map headers and keys that precede the field's value
	index    []int  // field indexes from the outermost struct down to this field
	kind     reflect.Kind
	signed64 bool // the field is a signed integer of 64 bits
	plan     *plan
}

// flatPlanOf returns the fast path for p's type, or nil if the type isn't a flat struct (see
// [flatPlan]).
func flatPlanOf(p *plan) *flatPlan {
	f := &flatPlan{}
	if !f.addStruct(p.fields, nil, 1) {
		return nil
	}
	n := len(p.fields.written)
	f.wideHead, f.headSize = string(binary.BigEndian.AppendUint32([]byte{msgpcode.Map32}, uint32(n))), len(appendMapLen(nil, n))
	return f
}

// addStruct appends a step for each field of struct s, and reports whether all fields qualify for
// the fast path. index is the path of field indexes from the outermost struct to s.
func (f *flatPlan) addStruct(s *packStruct, index []int, depth int) bool {
	if s == nil || s.sparse || s.asArray || depth > MaxDepth {
		return false
	}
	f.tail = appendMapLen(f.tail, len(s.written))
	for _, field := range s.written {
		f.tail = append(f.tail, field.head...)
		at := slices.Concat(index, field.index)
		if isFlatValue(field.plan) {
			step := flatStep{prefix: string(f.tail), index: at, kind: field.typ.Kind(), plan: field.plan}
			step.signed64 = reflect.Zero(field.typ).CanInt() && field.typ.Bits() == 64
			f.steps = append(f.steps, step)
			f.tail = nil
		} else if !f.addStruct(field.plan.fields, at, depth+1) {
			return false
		}
	}
	return true
}

// isFlatValue reports whether p's type is a time, or a boolean, number, string or byte slice
// without encoding methods.
func isFlatValue(p *plan) bool {
	if p.typ == reflect.TypeFor[time.Time]() {
		return true
	}
	isBytes := p.typ.Kind() == reflect.Slice && p.typ.Elem().Kind() == reflect.Uint8
	return (isBytes || scalarPlan(p.typ.Kind()).enc != nil) && p.isPlain()
}

// in returns the possibly nested field of struct v that s describes.
func (s *flatStep) in(v reflect.Value) reflect.Value {
	for _, i := range s.index {
		v = v.Field(i)
	}
	return v
}

// append appends the encoding of struct v to b. ok is false if the encoding would exceed sizeMax
// bytes.
func (f *flatPlan) append(b []byte, v reflect.Value, sizeMax int) (out []byte, ok bool) {
	start := len(b)
	for i := range f.steps {
		step := &f.steps[i]
		b = append(b, step.prefix...)
		field := step.in(v)
		switch step.kind {
		case reflect.Bool:
			b = appendBool(b, field.Bool())
		case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
			b = appendInt(b, field.Int())
		case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
			b = appendUint(b, field.Uint())
		case reflect.Float32:
			b = appendFloat32(b, float32(field.Float()))
		case reflect.Float64:
			b = appendFloat64(b, field.Float())
		case reflect.String:
			s := field.String()
			if len(s) > sizeMax-(len(b)-start) {
				return nil, false
			}
			b = appendString(b, s)
		case reflect.Slice:
			p := field.Bytes()
			if len(p) > sizeMax-(len(b)-start) {
				return nil, false
			}
			b = appendBytesOrNil(b, p)
		case reflect.Struct:
			b = appendPackedTime(b, timeIn(field))
		}
	}
	if len(f.tail) > 0 {
		b = append(b, f.tail...)
	}
	return b, len(b)-start <= sizeMax
}

// flatDecoder decodes structs that have a [flatPlan]. It fills a reusable struct, and returns a
// copy of that struct as the message. It is not safe for concurrent use.
type flatDecoder struct {
	plan   *flatPlan
	fields []reflect.Value // fields of the reusable struct, one for each step of the plan
	reader packReader
	value  any                 // pointer to the reusable struct that is decoded into
	take   func(value any) any // returns a copy of the reusable struct, and then zeroes the struct
}

// newFlatDecoder returns a decoder for messages of type t, which is the flat struct or a pointer to it.
func newFlatDecoder(t *Type, f *flatPlan) *flatDecoder {
	d := &flatDecoder{plan: f, value: t.decodeTarget(), take: t.take}
	v := reflect.ValueOf(d.value).Elem()
	for i := range f.steps {
		d.fields = append(d.fields, f.steps[i].in(v))
	}
	if t.isPointer() {
		d.take = func(any) any {
			msg := reflect.New(v.Type())
			msg.Elem().Set(v)
			v.SetZero()
			return msg.Interface()
		}
	}
	return d
}

// decode decodes body on the fast path. ok is false if body doesn't have exactly the expected keys
// in the expected order, or if a value doesn't fit into its field. The caller then uses the general
// decoder.
func (d *flatDecoder) decode(body []byte) (msg any, ok bool) {
	if d.readFields(body) {
		return d.take(d.value), true
	}
	for _, field := range d.fields {
		field.SetZero()
	}
	return nil, false
}

// readFields decodes the body in rest into the reusable struct, and reports whether it succeeded.
// Short strings and small non-negative integers, which need no range check, are decoded inline for
// speed.
func (d *flatDecoder) readFields(rest []byte) bool {
	matched := 0 // bytes of the next prefix that are already accounted for
	if head := d.plan.wideHead; len(d.fields) > 0 && len(rest) > len(head) && rest[0] == msgpcode.Map32 && string(rest[:len(head)]) == head {
		rest, matched = rest[len(head):], d.plan.headSize
	}
	for i := range d.fields {
		step, field := &d.plan.steps[i], &d.fields[i]
		prefix := step.prefix[matched:]
		n := len(prefix)
		if len(rest) <= n || string(rest[:n]) != prefix {
			return false
		}
		rest, matched = rest[n:], 0
		size := 1
		switch c := rest[0]; {
		case step.kind == reflect.String && msgpcode.IsFixedString(c):
			size += int(c & msgpcode.FixedStrMask)
			if size > len(rest) {
				return false
			}
			field.SetString(string(rest[1:size]))
		case step.signed64 && c <= msgpcode.PosFixedNumHigh:
			field.SetInt(int64(c))
		case step.signed64 && c >= msgpcode.Uint8 && c <= msgpcode.Uint32:
			width := 1 << (c - msgpcode.Uint8)
			number, ok := length(rest, width)
			if !ok {
				return false
			}
			field.SetInt(int64(number))
			size += width
		default:
			size = d.readByPlan(step.plan, field, rest)
			if size == 0 {
				return false
			}
		}
		rest = rest[size:]
	}
	return len(rest) == len(d.plan.tail) && (len(rest) == 0 || string(rest) == string(d.plan.tail))
}

// readByPlan decodes the first msgpack value in b into field, using the general plan p. It returns
// the number of bytes consumed, or 0 if the value is invalid or isn't a scalar.
func (d *flatDecoder) readByPlan(p *plan, field *reflect.Value, b []byte) int {
	// The fast path skips checkStructure, but p.dec relies on the value being complete.
	size, elements, ok := header(b)
	if !ok || elements != 0 || size > uint64(len(b)) {
		return 0
	}
	d.reader.buf, d.reader.off = b[:size], 0
	err := p.dec(&d.reader, *field)
	d.reader.buf = nil
	if err != nil {
		return 0
	}
	return int(size)
}

// encodeFlatFirst wraps t's encoder so that it tries the fast path f first, and falls back to the
// general encoder.
func encodeFlatFirst(t *Type, f *flatPlan) {
	general, sizeMax, typ := t.enc, t.sizeMax, t.goType
	t.enc = func(s Scope, b []byte, msg any) ([]byte, error) {
		if reflect.TypeOf(msg) == typ {
			if v := reflect.Indirect(reflect.ValueOf(msg)); v.IsValid() {
				if out, ok := f.append(b, v, sizeMax); ok {
					return out, nil
				}
			}
		}
		return general(s, b, msg)
	}
}

// decodeFlatFirst wraps t's decoder so that it tries the fast path f first, and falls back to the
// general decoder.
func decodeFlatFirst(t *Type, f *flatPlan) {
	general := t.dec
	decoders := sync.Pool{New: func() any { return newFlatDecoder(t, f) }}
	t.dec = func(s Scope, body []byte) (any, error) {
		d, _ := decoders.Get().(*flatDecoder)
		msg, ok := d.decode(body)
		decoders.Put(d)
		if ok {
			return msg, nil
		}
		return general(s, body)
	}
	t.newDecoder = func() func(Scope, []byte) (any, error) {
		d := newFlatDecoder(t, f)
		return func(s Scope, body []byte) (any, error) {
			if msg, ok := d.decode(body); ok {
				return msg, nil
			}
			return general(s, body)
		}
	}
}
