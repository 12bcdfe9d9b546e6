package ddata

import (
	"slices"
	"strings"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
)

// fixedEncoding reports whether every release encodes a value of type E in the same way.
func fixedEncoding[E any]() bool {
	switch any((*E)(nil)).(type) {
	case *string, *[]byte, *bool, *int, *int8, *int16, *int32, *int64, *uint, *uint8, *uint16, *uint32, *uint64, *float32, *float64,
		actor.Addressable:
		return true
	}
	return false
}

// canonicalizerOf returns a function that converts an encoded element of type E to this release's
// encoding of the same value. It returns nil if every release encodes E in the same way.
func canonicalizerOf[E any](s codec.Scope) canonicalizer {
	if fixedEncoding[E]() {
		return nil
	}
	node := &env{scope: s}
	return func(text string) string { return canonical[E](node, text) }
}

// canonical decodes the element in text and encodes it again, which yields the encoding that this
// release of the program uses. If that fails, it returns text unchanged.
func canonical[E any](node *env, text string) string {
	v := untyped{env: node}
	if element, err := tryDecode[E](v, text); err == nil {
		if again, ok := encode(&v, element); ok {
			return again
		}
	}
	return text
}

// identify returns the encoding under which the set or map v stores element, or would store it. has
// reports whether v contains a given encoding. ok is false if element can't be encoded.
//
// Encoding the element isn't always enough, because a round trip may change a value, such as the
// zone of a time. If v lacks the direct encoding, identify returns the encoding after a round trip.
func identify[E any](v *untyped, element E, has func(text string) bool) (text string, ok bool) {
	if text, ok = encode(v, element); ok && v.index != nil && !fixedEncoding[E]() && !has(text) {
		text = canonical[E](v.env, text)
	}
	return text, ok
}

// sameType reports whether two names of a key's type differ only in aliases of registered types.
func sameType(reg *codec.Registry, a, b string) bool {
	return slices.EqualFunc(strings.Fields(a), strings.Fields(b), func(x, y string) bool {
		if x == y {
			return true
		}
		one, err := reg.Named(x)
		other, _ := reg.Named(y)
		return err == nil && one == other
	})
}
