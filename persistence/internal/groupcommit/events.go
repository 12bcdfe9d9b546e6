package groupcommit

import (
	"iter"

	"github.com/troupe-go/troupe/persistence"
)

// SizeOf returns roughly how many bytes an append of events to id writes.
func SizeOf(id string, events []persistence.Event) (size int) {
	const fixedColumns = 64
	for i := range events {
		e := &events[i]
		size += fixedColumns + len(id) + len(e.Name) + len(e.Payload)
		for _, tag := range e.Tags {
			size += len(tag)
		}
	}
	return size
}

// Runs splits events into appends: consecutive events with the same persistence id and epoch.
func Runs(events []persistence.Event) iter.Seq[[]persistence.Event] {
	return func(yield func([]persistence.Event) bool) {
		for left := events; len(left) > 0; {
			n := 1
			for n < len(left) && left[n].PersistenceID == left[0].PersistenceID && left[n].Epoch == left[0].Epoch {
				n++
			}
			if !yield(left[:n]) {
				return
			}
			left = left[n:]
		}
	}
}
