package owner

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
)

// Precondition checks whether one of Troupe's own singletons can work on this node. If it returns
// an error, the singleton moves to a host on which the check passes. A Precondition must not block.
type Precondition func() error

// SetPrecondition gives a singleton its precondition. Call it before the singleton starts.
func SetPrecondition(sys *actor.System, singleton string, p Precondition) error {
	return component.Put(sys, singleton, p)
}

// PreconditionOf returns the precondition of the named singleton. If none was set, it returns a
// function that always succeeds.
func PreconditionOf(sys *actor.System, singleton string) Precondition {
	if all, err := component.RegistryOf[Precondition](sys); err == nil {
		if p, ok := all.Get(singleton); ok {
			return p
		}
	}
	return func() error { return nil }
}
