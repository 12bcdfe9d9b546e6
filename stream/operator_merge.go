package stream

import (
	"fmt"
	"slices"

	"github.com/troupe-go/troupe/actor"
)

// Merge yields the elements of all inputs in the order of their arrival, until all inputs are
// exhausted. The elements of each input keep their order. Merge reads only one element ahead in
// each input, so a fast input can't starve the others. The first error cancels the other inputs.
func Merge[T any](sys *actor.System, inputs ...Flow[T]) Flow[T] {
	var invalid error
	if i := slices.IndexFunc(inputs, func(in Flow[T]) bool { return in == nil }); i >= 0 {
		invalid = fmt.Errorf("index %d: %w", i, errNilFlow)
	}
	inputs = slices.Clone(inputs)
	return operate("Merge", sys, invalid, func(s *stage) operator[T] { return newMerger(s, inputs...) })
}

type merger[T any] struct{ ready fifo[*mergeSlot[T]] }

// mergeSlot buffers the one element that [Merge] has read ahead from an input.
type mergeSlot[T any] struct {
	reader  sleeper
	element T
	filled  bool
}

func newMerger[T any](s *stage, inputs ...Flow[T]) *merger[T] {
	m := new(merger[T])
	for _, in := range inputs {
		slot := new(mergeSlot[T])
		accept := func(element T) error {
			s.locked(func() {
				slot.element, slot.filled = element, true
				m.ready.push(slot)
				s.consumer.wake()
			})
			return nil
		}
		readInput(s, in, &slot.reader, accept, func() bool { return !slot.filled }, s.fail)
	}
	return m
}

func (m *merger[T]) take(bool) (element T, ok bool) {
	slot, ok := m.ready.pop()
	if ok {
		element, slot.element, slot.filled = slot.element, element, false
		slot.reader.wake()
	}
	return element, ok
}
