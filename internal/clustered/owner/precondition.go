package owner

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/started"
)

// Precondition returns why one of Troupe's own singletons can't work on this node, or nil. The
// singleton then moves to a host whose precondition holds. A Precondition must not block.
type Precondition func() error

// SetPrecondition gives a singleton its precondition. Call it before the singleton starts.
func SetPrecondition(sys *actor.System, singleton string, p Precondition) error {
	return started.Put(sys, singleton, p)
}

// PreconditionOf returns the precondition of a singleton. By default, it always holds.
func PreconditionOf(sys *actor.System, singleton string) Precondition {
	if all, err := started.On[Precondition](sys); err == nil {
		if p, ok := all.Get(singleton); ok {
			return p
		}
	}
	return func() error { return nil }
}
