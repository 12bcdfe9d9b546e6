package delivery

import (
	"cmp"
	"container/heap"
	"slices"
)

// senders holds the senders that wait for demand. Thousands may wait, so no step of a message visits
// them all. It is guarded by controller.mu, and its zero value is empty.
//
// The senders for one entity form a line, in the order of their arrival; a producer without entities
// has one line. Only the first of a line can be accepted, so only that one is a candidate.
type senders struct {
	count      int
	arrivals   uint64             // number of senders that have ever waited
	first      map[string]*waiter // first sender of each line, by entity
	candidates byArrival          // first senders of the lines that aren't suspended
}

// place is a waiter's position in [senders]. It is zero while the waiter isn't in a line.
type place struct {
	arrival    uint64
	prev, next *waiter // neighbours in the line, which is a circular list
	candidate  bool
	index      int // position in senders.candidates, if candidate is set
}

// add appends w to the line of its entity.
func (s *senders) add(w *waiter) {
	s.arrivals++
	if first := s.first[w.item.Entity]; first != nil {
		s.insertAfter(first.prev, w, s.arrivals)
		return
	}
	if s.first == nil {
		s.first = map[string]*waiter{}
	}
	s.count++
	w.place = place{arrival: s.arrivals, prev: w, next: w}
	s.first[w.item.Entity] = w
	heap.Push(&s.candidates, w)
}

func (s *senders) insertAfter(prev, w *waiter, arrival uint64) {
	s.count++
	w.place = place{arrival: arrival, prev: prev, next: prev.next}
	w.prev.next, w.next.prev = w, w
}

func (w *waiter) isInLine() bool { return w.next != nil }

// remove takes w out of its line.
func (s *senders) remove(w *waiter) {
	if w.candidate {
		heap.Remove(&s.candidates, w.index)
	}
	switch entity := w.item.Entity; {
	case w.next == w:
		delete(s.first, entity)
	case s.first[entity] == w:
		s.first[entity] = w.next
		heap.Push(&s.candidates, w.next)
	}
	w.prev.next, w.next.prev = w.next, w.prev
	w.place = place{}
	s.count--
}

// replace gives next the place of w.
func (s *senders) replace(w, next *waiter) {
	s.insertAfter(w, next, w.arrival)
	s.remove(w)
}

// suspendOldest returns the oldest candidate. Its line has no candidate until that sender is removed,
// or resume is called.
func (s *senders) suspendOldest() *waiter { return heap.Pop(&s.candidates).(*waiter) }

// resume makes the first sender for entity a candidate again, if there is one.
func (s *senders) resume(entity string) {
	if w := s.first[entity]; w != nil && !w.candidate {
		heap.Push(&s.candidates, w)
	}
}

// all returns all senders, oldest first.
func (s *senders) all() []*waiter {
	all := make([]*waiter, 0, s.count)
	for _, first := range s.first { //det:ok sorted below
		all = append(all, first)
		for w := first.next; w != first; w = w.next {
			all = append(all, w)
		}
	}
	slices.SortFunc(all, func(a, b *waiter) int { return cmp.Compare(a.arrival, b.arrival) })
	return all
}

// byArrival implements [heap.Interface], with the oldest sender on top.
type byArrival []*waiter

func (h byArrival) Len() int           { return len(h) }
func (h byArrival) Less(i, j int) bool { return h[i].arrival < h[j].arrival }

func (h byArrival) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *byArrival) Push(x any) {
	w := x.(*waiter)
	w.candidate, w.index = true, len(*h)
	*h = append(*h, w)
}

func (h *byArrival) Pop() any {
	last := len(*h) - 1
	w := (*h)[last]
	w.candidate = false
	*h = slices.Delete(*h, last, last+1)
	return w
}
