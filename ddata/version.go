package ddata

import (
	"slices"
	"strings"

	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/wire"
)

// VersionVector is the version of a value that several writers change independently. Comparing two
// vectors shows whether one version is newer or the two are concurrent. Use it in your own types or
// in messages, or replicate it as a [Custom]. It is immutable. The zero VersionVector is the
// version before any change.
//
// A writer may be a node, a geographic region or a device. Choose stable names for writers, because
// a name is never removed from the vector. Each writer must make its changes one after another.
type VersionVector struct{ counts []changes }

// changes is how many changes a writer has made, at least one.
type changes struct {
	writer string
	n      uint64
}

// find returns the index of writer in the sorted v.counts. If ok is false, writer is missing, and
// at is the index at which to insert it.
func (v VersionVector) find(writer string) (at int, ok bool) {
	return slices.BinarySearchFunc(v.counts, writer, func(c changes, w string) int { return strings.Compare(c.writer, w) })
}

// Count returns the number of changes by a writer.
func (v VersionVector) Count(writer string) uint64 {
	if at, ok := v.find(writer); ok {
		return v.counts[at].n
	}
	return 0
}

// Next returns the version after another change by a writer.
func (v VersionVector) Next(writer string) VersionVector {
	return v.Merge(VersionVector{[]changes{{writer, v.Count(writer) + 1}}})
}

// Includes reports whether v has all changes of o. If neither version includes the other, they
// were changed independently.
func (v VersionVector) Includes(o VersionVector) bool {
	return !slices.ContainsFunc(o.counts, func(c changes) bool { return v.Count(c.writer) < c.n })
}

// Merge implements [Merger]. It returns the version with the changes of both.
func (v VersionVector) Merge(o VersionVector) VersionVector {
	merged := slices.Clone(v.counts)
	for _, c := range o.counts {
		if at, ok := (VersionVector{merged}).find(c.writer); ok {
			merged[at].n = max(merged[at].n, c.n)
		} else {
			merged = slices.Insert(merged, at, c)
		}
	}
	return VersionVector{merged}
}

// AppendWire implements codec's encoding.
func (v VersionVector) AppendWire(_ codec.Scope, b []byte) ([]byte, error) {
	b = wire.AppendUvarint(b, uint64(len(v.counts)))
	for _, c := range v.counts {
		b = wire.AppendUvarint(wire.AppendString(b, c.writer), c.n)
	}
	return b, nil
}

// DecodeWire implements codec's decoding.
func (v *VersionVector) DecodeWire(_ codec.Scope, b []byte) error {
	r := wire.NewReader(b)
	for range r.Count(2) {
		c := changes{r.String(), r.Uvarint()}
		if last := len(v.counts) - 1; c.n == 0 || last >= 0 && v.counts[last].writer >= c.writer {
			r.Fail("writers out of order")
			break
		}
		v.counts = append(v.counts, c)
	}
	return r.Err()
}
