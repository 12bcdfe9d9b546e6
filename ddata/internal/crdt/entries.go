package crdt

import (
	"bytes"

	"github.com/troupe-go/troupe/ddata/internal/treap"
	"github.com/troupe-go/troupe/internal/wire"
)

// readEntries reads the n entries of a set or a map, each a key that is followed by a value. The result
// shares the entries that have the same encoding with like.
func readEntries[V any](r *wire.Reader, n int, like treap.Map[V], appendValue func(V, []byte) []byte, readValue func() V) treap.Map[V] {
	// Each difference copies a path of the tree, so a new tree is cheaper if the sizes differ much.
	if n < like.Len()-like.Len()/8 || n > like.Len()+like.Len()/8 {
		var entries treap.Builder[V]
		for range n {
			entries.Set(r.String(), readValue())
		}
		return entries.Map()
	}
	entries := like
	var encoded []byte
	for key, value := range like.All() {
		encoded = appendValue(value, wire.AppendString(encoded[:0], key))
		found := false
		for ; !found && n > 0 && r.Err() == nil; n-- {
			found = skipPrefix(r, encoded)
			if found {
				continue
			}
			if peek := *r; string(peek.Bytes()) > key { // the keys are sorted, so key is missing
				break
			}
			next := r.String()
			entries, found = entries.Set(next, readValue()), next == key
		}
		if !found {
			entries = entries.Delete(key)
		}
	}
	for range n {
		entries = entries.Set(r.String(), readValue())
	}
	return entries
}

// skipPrefix skips prefix if the unread input begins with it, and reports whether it does.
func skipPrefix(r *wire.Reader, prefix []byte) (found bool) {
	r.Part(func(b []byte) (rest []byte, _ error) {
		rest, found = bytes.CutPrefix(b, prefix)
		return rest, nil
	})
	return found
}

// equalEntries reports whether a and b have the same keys, and values with the same encodings.
func equalEntries[V any](a, b treap.Map[V], appendValue func(V, []byte) []byte) bool {
	var inA, inB []byte
	for d := range treap.Diff(a, b) {
		inA, inB = appendValue(d.Old, inA[:0]), appendValue(d.New, inB[:0])
		if d.InOld != d.InNew || !bytes.Equal(inA, inB) {
			return false
		}
	}
	return true
}
