package component

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
)

type fencedCount struct{ atomic.Uint64 }

// Fenced returns the counter of the operations in sys that a journal, or a guard from package
// fencing, has refused with persistence.ErrFenced.
func Fenced(sys *actor.System) *atomic.Uint64 {
	c, err := actor.Extension(sys, func(*actor.System) (*fencedCount, error) { return &fencedCount{}, nil })
	if err != nil { // timed out while another goroutine was creating the extension
		return new(atomic.Uint64)
	}
	return &c.Uint64
}
