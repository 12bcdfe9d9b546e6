package codec

import (
	"encoding/binary"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// flatPlan is a fast path for flat structs: those whose fields are booleans, numbers, strings,
// byte slices, times and other flat structs, and are never omitted. All bytes between their
// values are known at registration, so a body is a sequence of constants and values.
//
// The fast path reports no errors. It declines whatever it doesn't expect, such as a body of
// another release with further fields, and the general plan takes over. So only the general
// plan decides what is valid.
type flatPlan struct {
	steps []flatStep
	tail  []byte // follows the last value: the keys and lengths of structs without values

	wideHead string // the length of the outermost map in 32 bits, as package persistence stores it
	headSize int    // of the usual form of that length, with which the first prefix begins
}

// flatStep is one value of a flat struct.
type flatStep struct {
	prefix   string // the lengths of maps and the keys that precede the value
	index    []int  // path from the outermost struct
	kind     reflect.Kind
	signed64 bool // the field is a signed integer of 64 bits
	plan     *plan
}

// flatPlanOf returns nil if p is not the plan of a flat struct.
func flatPlanOf(p *plan) *flatPlan {
	f := &flatPlan{}
	if !f.addStruct(p.fields, nil, 1) {
		return nil
	}
	n := len(p.fields.written)
	f.wideHead, f.headSize = string(binary.BigEndian.AppendUint32([]byte{msgpcode.Map32}, uint32(n))), len(appendMapLen(nil, n))
	return f
}

// addStruct adds the steps for the struct at index, and reports whether the struct is flat.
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

// isFlatValue reports whether p encodes a msgpack value without elements, and calls no user's method.
func isFlatValue(p *plan) bool {
	if p.typ == reflect.TypeFor[time.Time]() {
		return true
	}
	isBytes := p.typ.Kind() == reflect.Slice && p.typ.Elem().Kind() == reflect.Uint8
	return (isBytes || scalarPlan(p.typ.Kind()).enc != nil) && p.isPlain()
}

// in returns the step's field of the struct v.
func (s *flatStep) in(v reflect.Value) reflect.Value {
	for _, i := range s.index {
		v = v.Field(i)
	}
	return v
}

// append appends the struct v. It declines a body of more than sizeMax bytes.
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

// flatDecoder decodes flat structs into a reusable value. The message is a copy of that value. It is
// not safe for concurrent use.
type flatDecoder struct {
	plan   *flatPlan
	fields []reflect.Value // of the reusable value, by step
	reader packReader
	value  any                 // points to the reusable value
	take   func(value any) any // returns the copy, and sets the reusable value to zero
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

// decode declines a body that doesn't have exactly the plan's keys in the plan's order, and one with
// a value that doesn't fit into its field.
func (d *flatDecoder) decode(body []byte) (msg any, ok bool) {
	if d.readFields(body) {
		return d.take(d.value), true
	}
	for _, field := range d.fields {
		field.SetZero()
	}
	return nil, false
}

// readFields reads the most common values itself: those that fit into their field by their first byte.
func (d *flatDecoder) readFields(rest []byte) bool {
	matched := 0 // bytes of the next prefix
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

// readByPlan sets a field to the first value of b. It returns the size of the value, or 0 if it declines.
func (d *flatDecoder) readByPlan(p *plan, field *reflect.Value, b []byte) int {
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

// encodeFlatFirst puts the fast path in front of the encoder of t.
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

// decodeFlatFirst puts the fast path in front of the decoder of t.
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
	t.place = func() func(Scope, []byte) (any, error) {
		d := newFlatDecoder(t, f)
		return func(s Scope, body []byte) (any, error) {
			if msg, ok := d.decode(body); ok {
				return msg, nil
			}
			return general(s, body)
		}
	}
}
