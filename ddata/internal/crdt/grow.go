package crdt

import (
	"iter"

	"github.com/troupe-go/troupe/ddata/internal/treap"
	"github.com/troupe-go/troupe/internal/wire"
)

// Grow is a set from which elements are never removed. The zero Grow is empty.
type Grow struct{ elements treap.Map[struct{}] }

// Add adds an element, and returns the new set with its delta.
func (g Grow) Add(element string) (next, delta Grow) {
	delta.elements = delta.elements.Set(element, struct{}{})
	if g.Has(element) {
		return g, delta
	}
	return Grow{g.elements.Set(element, struct{}{})}, delta
}

// Has reports whether an element is in the set.
func (g Grow) Has(element string) bool {
	_, ok := g.elements.Get(element)
	return ok
}

// Len returns the number of elements.
func (g Grow) Len() int { return g.elements.Len() }

// All yields the elements in sorted order.
func (g Grow) All() iter.Seq[string] {
	return func(yield func(string) bool) {
		for element := range g.elements.All() {
			if !yield(element) {
				return
			}
		}
	}
}

// Kind implements [Value].
func (Grow) Kind() Kind { return KindGrow }

// Merge implements [Value].
func (g Grow) Merge(other Value, _ *RetiredSets) (Value, error) {
	o, ok := other.(Grow)
	if !ok {
		return nil, mismatch(g, other)
	}
	if g.Len() < o.Len() {
		g, o = o, g
	}
	if o.Len() < g.Len()/2 {
		for element := range o.All() {
			g, _ = g.Add(element)
		}
		return g, nil
	}
	// Sets of similar size are probably versions of one value, and Diff skips what they share.
	for d := range treap.Diff(g.elements, o.elements) {
		if !d.InOld {
			g.elements = g.elements.Set(d.Key, struct{}{})
		}
	}
	return g, nil
}

// Append implements [Value].
func (g Grow) Append(b []byte) []byte {
	b = wire.AppendUvarint(b, uint64(g.Len()))
	for element := range g.All() {
		b = wire.AppendString(b, element)
	}
	return b
}

func appendNothing(_ struct{}, b []byte) []byte { return b }

// readGrow reads a Grow that shares memory with like; see [ReadLike].
func readGrow(r *wire.Reader, like Grow) Grow {
	return Grow{readEntries(r, r.Count(1), like.elements, appendNothing, func() (nothing struct{}) { return nothing })}
}
