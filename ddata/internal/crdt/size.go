package crdt

import (
	"encoding/binary"

	"github.com/troupe-go/troupe/ddata/internal/treap"
	"github.com/troupe-go/troupe/internal/wire"
)

// Upper bounds for the encoded sizes of the parts of a value, in bytes.
const (
	numberMax = binary.MaxVarintLen64
	dotMax    = 8 + numberMax
	partMax   = 8 + 2*numberMax
)

// SizeBound returns an upper bound for the encoded size of v, which may be nil. It doesn't encode v,
// and so is cheap for a delta.
func SizeBound(v Value) int {
	size := 4 * numberMax // the kind, and the fixed fields of any kind
	switch v := v.(type) {
	case nil:
		return 0
	case Counter:
		size += len(v.parts) * partMax
	case Register:
		size += len(v.Content)
	case Grow:
		for element := range v.elements.All() {
			size += numberMax + len(element)
		}
	case Keyed:
		size += (len(v.seen.first) + len(v.seen.rest)) * dotMax
		for key, c := range v.entries.All() {
			size += 2*numberMax + len(key)
			for _, x := range c {
				size += dotMax + 1 + SizeBound(x.value)
			}
		}
	}
	return size
}

// Growth returns by how many bytes the encoding of later is longer than that of earlier, another
// version of the same value, or nil. For sets and maps, it visits only the entries that differ.
func Growth(earlier, later Value) (growth int) {
	switch later := later.(type) {
	case Keyed:
		was, _ := earlier.(Keyed)
		changes := Fingerprint{entries: was.entries}
		_, growth = changes.Update(later)
		if earlier != nil {
			growth -= len(was.appendHeader(nil))
		}
		return growth
	case Grow:
		was, _ := earlier.(Grow)
		for d := range treap.Diff(was.elements, later.elements) {
			if !d.InOld {
				growth += lengthSize(len(d.Key)) + len(d.Key)
			}
		}
		if earlier != nil {
			growth -= lengthSize(was.Len())
		}
		return growth + lengthSize(later.Len())
	}
	if earlier != nil {
		growth = -len(earlier.Append(nil))
	}
	return growth + len(later.Append(nil))
}

func lengthSize(n int) int {
	var b [numberMax]byte
	return len(wire.AppendUvarint(b[:0], uint64(n)))
}
