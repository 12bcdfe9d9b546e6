package ended

import (
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// namesMax bounds a [Set]. A forgotten node costs its successors only the usual wait.
const namesMax = 1024

// Set has the nodes whose processes are proven to have ended. It is safe for concurrent use.
type Set struct {
	mu    sync.Mutex
	names []string // oldest first
}

// Of returns the set of an actor system.
func Of(sys *actor.System) *Set {
	s, err := actor.Extension(sys, func(*actor.System) (*Set, error) { return &Set{}, nil })
	if err != nil { // the system has ended
		return &Set{}
	}
	return s
}

// Add records that the process of a node has ended.
func (s *Set) Add(n membership.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.names) == namesMax {
		s.names = slices.Delete(s.names, 0, 1)
	}
	s.names = append(s.names, n.String())
}

// Has reports whether the process of a node has ended.
func (s *Set) Has(n membership.Node) bool { return s.HasOwner(n.String()) }

// HasOwner is [Set.Has] for the owner of a lease, which Troupe's components name by [membership.Node.String].
func (s *Set) HasOwner(owner string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.names, owner)
}

// Departure is published by remoting when a peer has announced the stop of its system, or when another
// incarnation has taken the peer's address. Unlike a quarantine, a departure is no guess.
type Departure struct{ Node membership.Node }
