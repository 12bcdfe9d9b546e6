package codec

import (
	"encoding"
	"encoding/binary"
	"fmt"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// The functions here read bytes that have passed checkStructure: every value and its
// elements are complete. Users' methods get only the bytes of their own value, so this
// stays true after they return.

// null consumes the next value if it is a msgpack nil, and reports whether it did.
func (r *packReader) null() bool {
	if r.buf[r.off] == packedNil {
		r.off++
		return true
	}
	return false
}

func (r *packReader) unexpected(typ reflect.Type) error {
	return fmt.Errorf("a value with the first byte %#x does not fit into a %v", r.buf[r.off], typ)
}

func (r *packReader) skip() error {
	n, _, err := walk(r.buf[r.off:])
	r.off += n
	return err
}

// sized consumes the header of a variable-length msgpack value, and returns the length. fixed and
// mask describe the one-byte header, and code8, code16 and code16+1 are the codes for lengths of 8,
// 16 and 32 bits. If the next value has none of these codes, sized consumes nothing and returns
// false.
func (r *packReader) sized(fixed, mask, code8, code16 byte) (n int, ok bool) {
	b := r.buf[r.off:]
	switch c := b[0]; {
	case mask != 0 && c&^mask == fixed:
		r.off++
		return int(c & mask), true
	case c == code8 && code8 != 0:
		r.off += 2
		return int(b[1]), true
	case c == code16:
		r.off += 3
		return int(binary.BigEndian.Uint16(b[1:])), true
	case c == code16+1:
		r.off += 5
		return int(binary.BigEndian.Uint32(b[1:])), true
	}
	return 0, false
}

func (r *packReader) mapLen() (int, bool)  { return r.sized(0x80, 0x0f, 0, 0xde) }
func (r *packReader) listLen() (int, bool) { return r.sized(0x90, 0x0f, 0, 0xdc) }

// raw reads a msgpack string or bin value, and returns its content, which aliases the input. It
// returns false if the next value has another type.
func (r *packReader) raw() ([]byte, bool) {
	if c := r.buf[r.off]; msgpcode.IsFixedString(c) { // the usual case, which saves a call
		begin := r.off + 1
		r.off = begin + int(c&msgpcode.FixedStrMask)
		return r.buf[begin:r.off:r.off], true
	}
	n, ok := r.sized(0, 0, 0xd9, 0xda)
	if !ok {
		n, ok = r.sized(0, 0, 0xc4, 0xc5)
	}
	if !ok {
		return nil, false
	}
	p := r.buf[r.off : r.off+n : r.off+n]
	r.off += n
	return p, true
}

// integer reads an integer of any width. It returns its bits, and whether it is negative.
func (r *packReader) integer() (bits uint64, negative, ok bool) {
	b := r.buf[r.off:]
	signed := func(n int64) (uint64, bool, bool) { return uint64(n), n < 0, true }
	c := b[0]
	if c < 0x80 || c >= 0xe0 {
		r.off++
		return signed(int64(int8(c)))
	}
	switch c {
	case 0xcc:
		r.off += 2
		return uint64(b[1]), false, true
	case 0xcd:
		r.off += 3
		return uint64(binary.BigEndian.Uint16(b[1:])), false, true
	case 0xce:
		r.off += 5
		return uint64(binary.BigEndian.Uint32(b[1:])), false, true
	case 0xcf:
		r.off += 9
		return binary.BigEndian.Uint64(b[1:]), false, true
	case 0xd0:
		r.off += 2
		return signed(int64(int8(b[1])))
	case 0xd1:
		r.off += 3
		return signed(int64(int16(binary.BigEndian.Uint16(b[1:]))))
	case 0xd2:
		r.off += 5
		return signed(int64(int32(binary.BigEndian.Uint32(b[1:]))))
	case 0xd3:
		r.off += 9
		return signed(int64(binary.BigEndian.Uint64(b[1:])))
	}
	return 0, false, false
}

// float reads a floating-point number of either width.
func (r *packReader) float() (f float64, ok bool) {
	switch b := r.buf[r.off:]; b[0] {
	case 0xca:
		r.off += 5
		return float64(math.Float32frombits(binary.BigEndian.Uint32(b[1:]))), true
	case 0xcb:
		r.off += 9
		return math.Float64frombits(binary.BigEndian.Uint64(b[1:])), true
	}
	return 0, false
}

func unpackBool(r *packReader, v reflect.Value) error {
	switch c := r.buf[r.off]; c {
	case packedNil, packedFalse, packedTrue:
		r.off++
		v.SetBool(c == packedTrue)
		return nil
	}
	return r.unexpected(v.Type())
}

func unpackInt(r *packReader, v reflect.Value) error {
	if c := r.buf[r.off]; c <= msgpcode.PosFixedNumHigh { // fits into every integer type
		r.off++
		v.SetInt(int64(c))
		return nil
	}
	bits, negative, ok := r.integer()
	switch {
	case !ok && r.null():
		return nil
	case !ok:
		return r.unexpected(v.Type())
	case negative != (int64(bits) < 0):
		return fmt.Errorf("%d does not fit into a %v", bits, v.Type())
	case v.OverflowInt(int64(bits)):
		return fmt.Errorf("%d does not fit into a %v", int64(bits), v.Type())
	}
	v.SetInt(int64(bits))
	return nil
}

func unpackUint(r *packReader, v reflect.Value) error {
	bits, negative, ok := r.integer()
	switch {
	case !ok && r.null():
		return nil
	case !ok:
		return r.unexpected(v.Type())
	case negative:
		return fmt.Errorf("%d does not fit into a %v", int64(bits), v.Type())
	case v.OverflowUint(bits):
		return fmt.Errorf("%d does not fit into a %v", bits, v.Type())
	}
	v.SetUint(bits)
	return nil
}

// unpackFloat decodes a msgpack float or integer into the floating-point value v. It fails if v
// can't hold the number exactly.
func unpackFloat(r *packReader, v reflect.Value) error {
	f, ok := r.float()
	if !ok {
		bits, negative, whole := r.integer()
		switch {
		case !whole && r.null():
			return nil
		case !whole:
			return r.unexpected(v.Type())
		case negative:
			f, ok = float64(int64(bits)), int64(float64(int64(bits))) == int64(bits)
		default:
			f, ok = float64(bits), bits <= 1<<53 || bits < 1<<63 && uint64(float64(bits)) == bits
		}
		if !ok {
			return fmt.Errorf("an integer does not fit into a %v without loss", v.Type())
		}
	}
	if v.Kind() == reflect.Float32 && f == f && float64(float32(f)) != f {
		return fmt.Errorf("%v does not fit into a %v without loss", f, v.Type())
	}
	v.SetFloat(f)
	return nil
}

func unpackString(r *packReader, v reflect.Value) error {
	p, ok := r.raw()
	switch {
	case ok:
		v.SetString(r.copyString(p))
		return nil
	case r.null():
		return nil
	}
	return r.unexpected(v.Type())
}

// text reads a string.
func (r *packReader) text() (string, error) {
	p, ok := r.raw()
	if !ok && !r.null() {
		return "", r.unexpected(reflect.TypeFor[string]())
	}
	return r.copyString(p), nil
}

func unpackBytes(r *packReader, v reflect.Value) error {
	p, ok := r.raw()
	switch {
	case ok:
		own := make([]byte, len(p))
		copy(own, p) // directly after make, so that the compiler doesn't zero the memory first
		v.SetBytes(own)
		return nil
	case r.null():
		return nil
	}
	return r.unexpected(v.Type())
}

func unpackByteArray(r *packReader, v reflect.Value) error {
	p, ok := r.raw()
	switch {
	case !ok && r.null():
		return nil
	case !ok:
		return r.unexpected(v.Type())
	case len(p) > v.Len():
		return fmt.Errorf("%d bytes do not fit into a %v", len(p), v.Type())
	}
	for i, c := range p {
		v.Index(i).SetUint(uint64(c))
	}
	return nil
}

func unpackTime(r *packReader, v reflect.Value) error {
	if r.null() {
		return nil
	}
	t, ok := r.time()
	if !ok {
		return r.unexpected(v.Type())
	}
	if p, ok := v.Addr().Interface().(*time.Time); ok {
		*p = t
	}
	return nil
}

// time reads a time, in UTC.
func (r *packReader) time() (time.Time, bool) {
	b := r.buf[r.off:]
	at := func(size int, sec int64, nsec uint64) (time.Time, bool) {
		if nsec >= 1e9 {
			return time.Time{}, false
		}
		r.off += size
		return time.Unix(sec, int64(nsec)).UTC(), true
	}
	switch {
	case b[0] == 0xd6 && b[1] == packedTime:
		return at(6, int64(binary.BigEndian.Uint32(b[2:])), 0)
	case b[0] == 0xd7 && b[1] == packedTime:
		n := binary.BigEndian.Uint64(b[2:])
		return at(10, int64(n&(1<<34-1)), n>>34)
	case b[0] == 0xc7 && b[1] == 12 && b[2] == packedTime:
		return at(15, int64(binary.BigEndian.Uint64(b[7:])), uint64(binary.BigEndian.Uint32(b[3:])))
	}
	return time.Time{}, false
}

func unpackPointer(to *plan) func(r *packReader, v reflect.Value) error {
	return func(r *packReader, v reflect.Value) error {
		if r.null() {
			return nil
		}
		v.Set(reflect.New(to.typ))
		return to.dec(r, v.Elem())
	}
}

// decodeCalls maps the name of each supported decoding method to a function that calls the method
// on v with the next msgpack value.
var decodeCalls = map[string]func(r *packReader, v any) error{
	"DecodeWire": func(r *packReader, v any) error {
		s := r.scope
		s.nesting++
		if s.depth() > MaxDepth {
			return fmt.Errorf("%w: %d levels", ErrTooDeep, MaxDepth)
		}
		return r.passBytes(v, func(p []byte) error { return v.(Decoder).DecodeWire(s, p) })
	},
	"UnmarshalBinary": func(r *packReader, v any) error {
		return r.passBytes(v, v.(encoding.BinaryUnmarshaler).UnmarshalBinary)
	},
	"UnmarshalText": func(r *packReader, v any) error { return r.passBytes(v, v.(encoding.TextUnmarshaler).UnmarshalText) },
	"UnmarshalMsgpack": func(r *packReader, v any) error {
		at := r.off
		if r.scope.dialect() == 0 && msgpcode.IsExt(r.buf[at]) {
			// The legacy dialect wraps the types of msgpack.RegisterExt in an extension, which
			// only the library can recognize. It passes other types their whole value.
			if r.withLibrary(func(d *msgpack.Decoder) error { return d.Decode(v) }) == nil {
				return nil
			}
			r.off = at
			reflect.ValueOf(v).Elem().SetZero()
		}
		if err := r.skip(); err != nil {
			return err
		}
		return v.(msgpack.Unmarshaler).UnmarshalMsgpack(slices.Clone(r.buf[at:r.off]))
	},
	"DecodeMsgpack": func(r *packReader, v any) error { return r.withLibrary(v.(msgpack.CustomDecoder).DecodeMsgpack) },
}

// decoderOf returns a decoder that calls the value's own decoding method, as specified by f. A
// msgpack nil leaves the value unchanged.
func decoderOf(f *format) func(*packReader, reflect.Value) error {
	decode := decodeCalls[f.decode.name]
	return func(r *packReader, v reflect.Value) error {
		if r.null() {
			return nil
		}
		return decode(r, v.Addr().Interface())
	}
}

// passBytes reads the next string or bin value, and passes its content to method, a decoding method
// of v.
func (r *packReader) passBytes(v any, method func([]byte) error) error {
	p, ok := r.raw()
	if !ok {
		return r.unexpected(reflect.TypeOf(v).Elem())
	}
	s := r.scope // a copy, because the rest of the input stays borrowed
	return method(s.own(p))
}
