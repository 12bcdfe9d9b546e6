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

// This file detects payloads in the legacy dialect, which release 0.1 wrote. Most of them either
// decode correctly in the current dialect, or fail and are then decoded by Type.retry. The decoders
// here catch the remaining values, which would decode without an error but incorrectly, because the
// two dialects choose different encoding methods of their type.

// foundLegacy records that the payload is in the legacy dialect, the encoding of release 0.1. It
// returns the error that aborts decoding, so that Type.retry starts again in that dialect.
func (r *packReader) foundLegacy() error {
	r.verdict = errLegacyForm
	return errLegacyForm
}

// detectingInterned returns p, the plan for field f, extended if necessary to detect legacy
// payloads. If f has the tag option intern, the legacy dialect wrote a plain string even if f's
// string type has encoding methods. A plain string in such a field therefore identifies the payload
// as legacy.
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

// writesBin reports whether the output of f's encoding methods is wrapped in a msgpack bin value.
// Only msgpack's own methods write their output directly.
func (f *format) writesBin() bool { return f != &msgpackFormat && f != &marshalFormat }

// detecting returns p's decoder, extended to detect legacy payloads if the legacy dialect encoded
// p's type differently. own is the pair of encoding methods that the current dialect uses for the
// type.
func detecting(p *plan, own *pair) func(*packReader, reflect.Value) error {
	old, dec := legacyFormat(p.typ), p.dec
	byKind := !encodesItself(p.typ, "msgpack")
	switch {
	case old == own.format:
		return dec
	case old == &msgpackFormat && p.typ.Implements(reflect.TypeFor[widener]()):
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

// ambiguous decodes a type whose values may have the same msgpack type in the current and the
// legacy dialect, but different content. It identifies the dialect by decoding and re-encoding the
// value, and checking which dialect reproduces the input. If both or neither do, it assumes the
// current dialect.
type ambiguous struct {
	current *plan
	legacy  func() *plan
	// bin is set if the current encoding, as opposed to that of release 0.1, always writes this
	// type as a msgpack bin value.
	bin bool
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

// isLegacy reports whether the encoded value stored was written in the legacy dialect. It is called
// if the current dialect couldn't decode the value (failed), or re-encoded it to different bytes
// (again). Different bytes alone aren't proof, because the user may have changed the type's
// encoding method since.
func isLegacy(current, legacy trial, stored, again []byte, failed bool) bool {
	old := legacy.decode(stored)
	if !old.IsValid() {
		return false
	}
	// A legacy encoding as a plain []byte reproduces any input, so a successful round trip would
	// prove nothing. Test for that with deliberately altered input.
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
			// Flip the first differing byte. If the result doesn't change, the current method
			// ignores that byte and would lose data, so the value must be legacy. Otherwise the
			// method understands the byte, for example as an older version number.
			was[i] ^= 0xff
			return bytes.Equal(current.recode(asBin(was)), again)
		}
	}
	return false // fields were added at the end, or removed from it
}

// contentOf returns the bytes inside an encoded msgpack bin value, or nil if value has another
// msgpack type.
func contentOf(value []byte) []byte {
	if len(value) == 0 || !msgpcode.IsBin(value[0]) {
		return nil
	}
	content, _ := (&packReader{buf: value}).raw()
	return content
}

func asBin(content []byte) []byte { return append(appendBytesLen(nil, len(content)), content...) }

// trial decodes and encodes single values in one fixed [Dialect], to test whether a stored value
// was written in that dialect.
type trial struct {
	packers *packers
	plan    *plan
	scope   Scope
}

// decode decodes value in the trial's dialect. It returns the zero Value after an error or a panic.
func (t trial) decode(value []byte) reflect.Value {
	v := reflect.New(t.plan.typ).Elem()
	if recovered(func() error { return t.packers.unpack(t.scope, value, t.plan, v) }) != nil {
		return reflect.Value{}
	}
	return v
}

// encode appends v to b in the trial's dialect. It returns nil after an error or a panic.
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

// recovered runs call, and converts a panic into an error. A user's decoding method may panic when
// it is tried on bytes of the wrong dialect.
func recovered(call func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	return call()
}
