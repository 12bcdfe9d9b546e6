package crdt

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/internal/wire"
)

// Replica identifies the origin of changes: one incarnation of a node.
type Replica uint64

// Dot identifies a change: the n-th one of a replica, counted from 1.
type Dot struct {
	Replica Replica
	N       uint64
}

func compareDots(a, b Dot) int {
	return cmp.Or(cmp.Compare(a.Replica, b.Replica), cmp.Compare(a.N, b.N))
}

// dots is a sorted set of change ids; see [Dot].
type dots []Dot

func (d dots) has(dot Dot) bool {
	_, ok := slices.BinarySearchFunc(d, dot, compareDots)
	return ok
}

func (d dots) with(dot Dot) dots {
	at, ok := slices.BinarySearchFunc(d, dot, compareDots)
	if ok {
		return d
	}
	return slices.Insert(slices.Clone(d), at, dot)
}

func (d dots) append(b []byte) []byte {
	b = wire.AppendUvarint(b, uint64(len(d)))
	for _, dot := range d {
		b = dot.append(b)
	}
	return b
}

func (d Dot) append(b []byte) []byte {
	return wire.AppendUvarint(wire.AppendUint64(b, uint64(d.Replica)), d.N)
}

func readDot(r *wire.Reader) Dot { return Dot{Replica(r.Uint64()), r.Uvarint()} }

// dotSize is the smallest size of an encoded dot in bytes.
const dotSize = 9

func readDots(r *wire.Reader) dots {
	var d dots
	for range r.Count(dotSize) {
		dot := readDot(r)
		if len(d) > 0 && compareDots(d[len(d)-1], dot) >= 0 || dot.N == 0 {
			r.Fail("dots out of order")
			return nil
		}
		d = append(d, dot)
	}
	return d
}
