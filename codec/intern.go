package codec

import (
	"errors"
	"fmt"
	"reflect"

	"github.com/vmihailenco/msgpack/v5"
	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// In the legacy dialect, a field with the tag option intern adds its string to a dictionary. Every
// later occurrence of that string in the payload, even as a key, is a reference: an extension with
// the string's index. The payload doesn't record which strings were added, so the dictionary is
// rebuilt from the tags. It is kept in the msgpack library's decoder, so that users' DecodeMsgpack
// methods can use it too.

const (
	packedReference = 0x80 // msgpack extension type -128: reference to an interned string
	minInterned     = 3    // length of the shortest string that the library interns
)

var errInternTag = errors.New("the payload refers to an interned string, and the type doesn't say which; " +
	"give the fields the tag option intern that they had when it was stored")

// interning resolves references to interned strings in a legacy payload if the intern tags have
// since been removed from the Go type. It tries to infer the dictionary from the strings read so
// far.
type interning struct {
	// tagged is set once a field with the tag option intern has been read. The msgpack library's
	// dictionary is then used, and nothing is inferred.
	tagged     bool
	candidates []string // field strings read so far that may have been interned, in order
	// certain is how many of the first strings read from the payload are known to be in its
	// dictionary of interned strings.
	certain    int
	incomplete bool // whether a skipped field may have contained interned strings
}

// resolve returns the string at index in the encoder's dictionary of interned strings, or
// errInternTag if that string can't be inferred.
//
// The decoder knows only candidates: the strings read so far that the encoder may have added to the
// dictionary. A reference to index n shows that the dictionary has at least n+1 entries. If there
// are exactly n+1 candidates, all of them must be in the dictionary, so their indexes are known
// from then on.
func (in *interning) resolve(index int) (string, error) {
	if index+1 == len(in.candidates) && !in.incomplete {
		in.certain = index + 1
	}
	if in.tagged || index >= in.certain {
		return "", errInternTag
	}
	return in.candidates[index], nil
}

func isReference(b []byte) bool {
	return (b[0] == msgpcode.FixExt1 || b[0] == msgpcode.FixExt2) && b[1] == packedReference
}

// legacyString reads a string, or a reference to an interned string, in the legacy dialect. add
// indicates that the field has the tag option intern, so that the string must be added to the
// dictionary.
func (r *packReader) legacyString(add bool) (s string, err error) {
	b := r.buf[r.off:]
	if !isReference(b) && !(add && msgpcode.IsString(b[0])) {
		return r.text()
	}
	r.interning.tagged = r.interning.tagged || !isReference(b)
	err = r.withLibrary(func(d *msgpack.Decoder) (err error) {
		d.UseInternedStrings(true)
		defer d.UseInternedStrings(false)
		s, err = d.DecodeString()
		return err
	})
	if err == nil || !isReference(b) {
		return s, err
	}
	index := int(b[2])
	if b[0] == msgpcode.FixExt2 {
		index = index<<8 | int(b[3])
	}
	if s, err = r.interning.resolve(index); err != nil {
		return "", fmt.Errorf("index %d: %w", index, err)
	}
	return s, nil
}

func unpackLegacyString(r *packReader, v reflect.Value) error {
	s, err := r.legacyString(false)
	v.SetString(s)
	return err
}

// legacyStringField adds support for interned strings to p, the decoder of field f in the format of
// release 0.1. It returns p unchanged unless f is a string or an interface. The tag option intern
// takes precedence over the decoding methods of f's type.
func legacyStringField(f field, p *plan) *plan {
	kind := f.typ.Kind()
	if kind != reflect.String && kind != reflect.Interface {
		return p
	}
	return &plan{typ: f.typ, dec: func(r *packReader, v reflect.Value) error {
		b := r.buf[r.off:]
		if !f.intern || !msgpcode.IsString(b[0]) && !isReference(b) {
			r.noteCandidate()
			return p.dec(r, v)
		}
		s, err := r.legacyString(true)
		switch {
		case err != nil:
			return err
		case kind == reflect.Interface:
			return setInterface(v, s)
		}
		v.SetString(s)
		return nil
	}}
}

// noteCandidate remembers the next value, without consuming it, if it is a string that the encoder
// may have added to its dictionary of interned strings. Later references to that dictionary are
// resolved from the remembered strings.
func (r *packReader) noteCandidate() {
	if at := r.off; !r.interning.tagged && msgpcode.IsString(r.buf[at]) {
		if p, _ := r.raw(); len(p) >= minInterned {
			r.interning.candidates = append(r.interning.candidates, string(p))
		}
		r.off = at
	}
}

// skipLegacyField skips the value of a field that the struct no longer has.
func (r *packReader) skipLegacyField() error {
	r.noteCandidate()
	if _, children, _ := header(r.buf[r.off:]); children > 0 {
		r.interning.incomplete = true
	}
	return r.skip()
}
