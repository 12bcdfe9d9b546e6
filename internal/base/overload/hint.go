package overload

import (
	"reflect"
	"unsafe"
)

// A hint is the lengths of the strings and slices one step outside a message: in the value that a field points to, or in the
// elements of a slice. Without hints, a flood of messages that keep their data there would look small. But that memory may well
// be shared, so hints count only in an account that lets the heap overrule its estimates. Hints are read with [block.read].

// hintSamples is how many elements of a slice stand for all elements.
const hintSamples = 8

// elementsHint returns the hint for the elements of a slice.
func (s *Sizes) elementsHint(slice reflect.Value) int64 {
	if !s.hints {
		return 0
	}
	element, n := s.planOf(slice.Type().Elem()), int64(slice.Len())
	if n == 0 || len(element.blocks) == 0 {
		return 0
	}
	samples, sum := min(n, hintSamples), int64(0)
	for i := range samples {
		sum += element.lengthsAt(unsafe.Add(slice.UnsafePointer(), i*n/samples*element.size))
	}
	return int64(min(float64(sum)*float64(n)/float64(samples), sizeMax))
}

// targetHint returns the hint for the value that a pointer with the plan p points to.
func (s *Sizes) targetHint(pointer reflect.Value, p *plan) int64 {
	if !s.hints || pointer.IsNil() || p.own || s.shared.has(pointer.Pointer()) {
		return 0
	}
	target := s.planOf(pointer.Type().Elem())
	size := target.size + target.lengthsAt(pointer.UnsafePointer())
	s.shared.note(pointer.Pointer(), size)
	return size
}

// lengthsAt returns the bytes of the strings and slices in the value at base.
func (p *plan) lengthsAt(base unsafe.Pointer) (size int64) {
	for _, b := range p.blocks {
		_, length := b.read(base)
		size += int64(length) * b.element
	}
	return size
}

// read returns the address and the length of the block in the value at base. The receiver of an earlier message may be writing
// to that value. Each of the two results is one machine word, so it is a value that was written, and the address is never
// followed. The program has no race of its own here, so the race detector must not report one.
//
//go:norace
func (b block) read(base unsafe.Pointer) (address uintptr, length int) {
	header := (*[2]uintptr)(unsafe.Add(base, b.offset)) // strings and slices begin with the same two words
	return header[0], int(header[1])
}
