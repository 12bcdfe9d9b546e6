package fields

import "reflect"

// syntax takes encoded values apart and puts them together. A value is a slice with exactly its bytes.
// Callers pass payloads that the codec has decoded; other bytes give empty results, but no panic.
type syntax interface {
	// tag is the key of the struct tags that name fields.
	tag() string
	decodesItself(pointer reflect.Type) bool
	// open returns the items of a value. Its kind is mapping, with keys and values in turn; list; or opaque.
	open(value []byte) (k kind, items []byte)
	// next splits the first item off. The item is empty if there is none.
	next(items []byte) (item, rest []byte)
	// join reverses open and next.
	join(k kind, items [][]byte) []byte
	// field returns the name in a key, and the field of a struct that it refers to, or nil.
	field(l *layout, key []byte) (name []byte, f *field)
	isNil(value []byte) bool
	// isZero reports whether a value without items is that of a Go zero value.
	isZero(value []byte) bool
	// isZeroArray is isZero for an array of bytes, such as a UUID.
	isZeroArray(value []byte) bool
	// equalsCount reports whether a value is the integer n, which isn't negative.
	equalsCount(value []byte, n int) bool
	// typed returns the parts of a value that carries the name of its registered type.
	typed(value []byte) (name string, payload []byte, ok bool)

	// mark gives a mapping or a list the mark of [Index.Mark], and returns other values unchanged. It may reuse value.
	mark(value []byte) []byte
	isMarked(value []byte) bool
	// markOld returns an equivalent key, which says that its field comes from a payload without the mark.
	markOld(key []byte) []byte
	isOld(key []byte) bool
	// plainKey returns a key without the white space and the escapes that the codec wouldn't write.
	plainKey(key []byte) []byte
}

// split returns the items of a value if the value is of kind k.
func split(s syntax, k kind, value []byte) (items [][]byte, ok bool) {
	found, rest := s.open(value)
	if found != k {
		return nil, false
	}
	items = make([][]byte, 0, 8) // enough for most small structs
	for item, rest := s.next(rest); len(item) > 0; item, rest = s.next(rest) {
		items = append(items, item)
	}
	return items, k == list || len(items)%2 == 0
}

// blank reports whether a value contains nothing but zero values.
func blank(s syntax, value []byte) bool {
	k, _ := s.open(value)
	if k == opaque {
		return s.isZero(value)
	}
	items, _ := split(s, k, value)
	for i := 1; k == mapping && i < len(items); i += 2 {
		if !blank(s, items[i]) {
			return false
		}
	}
	return k == mapping || len(items) == 0
}
