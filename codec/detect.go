package codec

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"slices"
	"sync"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// Most legacy payloads either mean the same in the current dialect or fail in it, and
// Type.retry then reads them. The decoders here recognize the values that would be read
// without an error, but wrongly: those of types whose methods the dialects choose differently.

// foundLegacy ends the decoding of a body that has turned out to be in the legacy dialect.
func (r *packReader) foundLegacy() error {
	r.verdict = errLegacyForm
	return errLegacyForm
}

// detectingInterned returns the plan of a field. With the option intern, the legacy dialect
// wrote a string type as a plain string even if it had methods.
func detectingInterned(f field, p *plan) *plan {
	if !f.intern || f.typ.Kind() != reflect.String {
		return p
	}
	own, _ := msgpackPair(f.typ)
	if own == nil || !own.format.writesBin() {
		return p
	}
	with := *p
	with.dec = legacyIfString(p.dec)
	return &with
}

func legacyIfString(dec func(*packReader, reflect.Value) error) func(*packReader, reflect.Value) error {
	return func(r *packReader, v reflect.Value) error {
		if r.scope.dialect() == 0 && msgpcode.IsString(r.buf[r.off]) {
			return r.foundLegacy()
		}
		return dec(r, v)
	}
}

// writesBin reports whether the values of a format are msgpack's bin.
func (f *format) writesBin() bool { return f != &msgpackFormat && f != &marshalFormat }

// detecting returns the decoder for p, whose type encodes itself with own.
func detecting(p *plan, own *pair) func(*packReader, reflect.Value) error {
	old, dec := legacyFormat(p.typ), p.dec
	byKind := !encodesItself(p.typ, "msgpack")
	switch {
	case old == own.format:
		return dec
	case old == &msgpackFormat && p.typ.Implements(reflect.TypeFor[Widener]()):
		return dec // a ref, whose two pairs of methods write the same bytes
	}
	if !byKind || isBytes(p.typ) {
		current := *p
		dec = (&ambiguous{current: &current, legacy: sync.OnceValue(func() *plan { return legacyPlanFor(p.typ) }), bin: own.format.writesBin()}).unpack
	}
	if own.format.writesBin() && (byKind && p.typ.Kind() == reflect.String || old != nil && !old.writesBin()) {
		dec = legacyIfString(dec)
	}
	return dec
}

// ambiguous decodes a type whose values may have the same msgpack format in both dialects,
// but different content. A value belongs to the dialect that would write the same bytes again;
// if both would, or neither, it belongs to the current dialect.
type ambiguous struct {
	current *plan
	legacy  func() *plan
	bin     bool // the current dialect writes only bin
}

func (a *ambiguous) unpack(r *packReader, v reflect.Value) error {
	at, all := r.off, r.buf
	if r.scope.dialect() != 0 || all[at] == packedNil || a.bin && !msgpcode.IsBin(all[at]) {
		return a.current.dec(r, v)
	}
	if err := r.skip(); err != nil {
		return err
	}
	stored := all[at:r.off]
	r.off = at
	err := recovered(func() error { return a.current.dec(r, v) })
	current := trial{&a.current.reg.msgpack, a.current, r.scope.WithDialect(DialectCurrent)}
	var again []byte
	if err == nil {
		again = current.encode(r.scratch[:0], v)
		if bytes.Equal(again, stored) {
			r.scratch = again
			return nil
		}
	}
	legacy := trial{current.packers, a.legacy(), r.scope.WithDialect(DialectLegacy)}
	switch {
	case isLegacy(current, legacy, stored, again, err != nil):
		return r.foundLegacy()
	case err != nil && legacy.decode(stored).IsValid():
		r.verdict = errCurrentForm
	}
	return err
}

// isLegacy decides about a value that the current dialect has failed to decode, or would write
// differently, as again. The latter also happens if a method's format has changed since.
func isLegacy(current, legacy trial, stored, again []byte, failed bool) bool {
	old := legacy.decode(stored)
	if !old.IsValid() {
		return false
	}
	// A plain []byte reproduces any bytes, which is no evidence.
	arbitrary := asBin(append(slices.Clone(contentOf(stored)), 0x00, 0xff))
	selective := !bytes.Equal(legacy.recode(arbitrary), arbitrary)
	switch {
	case failed:
		return selective || current.decode(current.encode(nil, old)).IsValid()
	case !bytes.Equal(legacy.encode(nil, old), stored):
		return false
	case selective:
		return true
	}
	was, is := slices.Clone(contentOf(stored)), contentOf(again)
	for i := range min(len(was), len(is)) {
		if was[i] != is[i] {
			// Either the current method understands this byte, as it would an older version
			// number, or it ignores the byte, which would then be lost.
			was[i] ^= 0xff
			return bytes.Equal(current.recode(asBin(was)), again)
		}
	}
	return false // fields were added at the end, or removed from it
}

// contentOf returns the bytes in a value of the format bin, and nil for other values.
func contentOf(value []byte) []byte {
	if len(value) == 0 || !msgpcode.IsBin(value[0]) {
		return nil
	}
	content, _ := (&packReader{buf: value}).raw()
	return content
}

func asBin(content []byte) []byte { return append(appendBytesLen(nil, len(content)), content...) }

// trial tries a dialect on one value.
type trial struct {
	packers *packers
	plan    *plan
	scope   Scope
}

// decode returns the zero Value if it fails.
func (t trial) decode(value []byte) reflect.Value {
	v := reflect.New(t.plan.typ).Elem()
	if recovered(func() error { return t.packers.unpack(t.scope, value, t.plan, v) }) != nil {
		return reflect.Value{}
	}
	return v
}

// encode appends v to b. It returns nil if it fails.
func (t trial) encode(b []byte, v reflect.Value) []byte {
	if !v.IsValid() || recovered(func() (err error) {
		b, err = t.packers.pack(t.scope, b, math.MaxInt32, t.plan.enc, v)
		return err
	}) != nil {
		return nil
	}
	return b
}

func (t trial) recode(value []byte) []byte { return t.encode(nil, t.decode(value)) }

// recovered calls a user's method, which may panic on the bytes of the other dialect.
func recovered(call func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	return call()
}
