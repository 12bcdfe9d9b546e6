package fidelity

import (
	"cmp"
	"iter"
	"math"
	"math/bits"
	"reflect"
	"slices"
)

// span is the memory that a pointer, a map or a slice refers to. Addresses are stable, because
// everything that reflection reaches is on the heap, where Go doesn't move values.
type span struct {
	start uintptr
	size  uint32
	// mark is twice the number of the spans that were added before, plus 1 for a slice. The two share a
	// field because the size of a span determines the cost of a state with many pointers.
	mark uint32
}

func (s *span) number() int   { return int(s.mark / 2) }
func (s *span) isSlice() bool { return s.mark%2 == 1 }
func (s *span) end() uintptr  { return s.start + uintptr(s.size) }

// spans collects the memory that a walk passes, in order to find out whether any is shared.
type spans struct {
	list        []span
	hasPointers bool // whether the list has the target of a pointer
}

// add records the memory of v, a pointer, a map or a slice that isn't nil and has the plan p. It reports
// whether that has taken a span.
func (s *spans) add(p *plan, v reflect.Value) bool {
	size, mark := uintptr(1), uint32(2*len(s.list))
	switch {
	case p.form == mapping: // nothing can point into a map, so its first byte represents it
	case p.shareable:
		return false
	case p.form == pointer:
		size, s.hasPointers = p.elemSize, true
	default:
		size, mark = p.elemSize*uintptr(v.Len()), mark+1
	}
	if len(s.list) == cap(s.list) {
		s.list = slices.Grow(s.list, len(s.list)) // append would grow a long list in many small steps
	}
	s.list = append(s.list, span{uintptr(v.UnsafePointer()), uint32(min(size, math.MaxUint32)), mark})
	return true
}

// expect makes room for the spans of a collection with n elements of the plan elem.
func (s *spans) expect(elem *plan, n int) {
	if (elem.form == pointer || elem.form == mapping) && n > len(s.list) {
		s.list = slices.Grow(s.list, n)
	}
}

// overlaps yields pairs of spans that share memory, except pairs of two slices. Every span that shares
// memory with an earlier one is in a pair.
func (s *spans) overlaps() iter.Seq2[*span, *span] {
	return func(yield func(earlier, later *span) bool) {
		if !s.hasPointers {
			s.list = slices.DeleteFunc(s.list, func(s span) bool { return s.isSlice() })
		}
		sorted := sortByStart(s.list)
		// Among the spans so far, these are the pointer or map, and the slice, that end last.
		reference, elements := &span{}, &span{}
		for i := range sorted {
			next := &sorted[i]
			if next.start < reference.end() && !yield(reference, next) {
				return
			}
			if !next.isSlice() && next.start < elements.end() && !yield(elements, next) {
				return
			}
			switch {
			case next.isSlice() && next.end() > elements.end():
				elements = next
			case !next.isSlice() && next.end() > reference.end():
				reference = next
			}
		}
	}
}

const (
	minRadixSorted = 1000 // length from which a radix sort is faster than comparisons
	digitBits      = 11
)

// sortByStart returns the spans in the order of their addresses, and may modify list. A long list is
// sorted by radix, because comparisons would take longer than encoding the state.
func sortByStart(list []span) []span {
	if len(list) < minRadixSorted {
		slices.SortFunc(list, func(a, b span) int { return cmp.Compare(a.start, b.start) })
		return list
	}
	var varying uintptr // the bits in which the addresses differ
	for i := range list {
		varying |= list[i].start ^ list[0].start
	}
	other := make([]span, len(list))
	for varying != 0 {
		const mask = 1<<digitBits - 1
		shift := uint(bits.TrailingZeros64(uint64(varying))) % 64
		varying &^= mask << shift
		var places [1 << digitBits]int
		for i := range list {
			places[list[i].start>>shift&mask]++
		}
		first := 0
		for digit, count := range &places {
			places[digit], first = first, first+count
		}
		for i := range list {
			digit := list[i].start >> shift & mask
			other[places[digit]] = list[i]
			places[digit]++
		}
		list, other = other, list
	}
	return list
}
