package ended

import (
	"slices"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// namesMax is the maximum size of a [Set]. Evicting a node is safe: taking over its work then
// merely involves the usual wait.
const namesMax = 1024

// Set holds the nodes whose processes are proven to have exited. It is safe for concurrent use.
type Set struct {
	mu    sync.Mutex
	names []string // names of the dead nodes, in the order they were added
}

// Of returns the set of nodes that sys knows to be dead.
func Of(sys *actor.System) *Set {
	s, err := actor.Extension(sys, func(*actor.System) (*Set, error) { return &Set{}, nil })
	if err != nil { // timed out while another goroutine was creating the extension
		return &Set{}
	}
	return s
}

// Add records that the process of n has exited.
func (s *Set) Add(n membership.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.names) == namesMax {
		s.names = slices.Delete(s.names, 0, 1)
	}
	s.names = append(s.names, n.String())
}

// Remove undoes [Set.Add] for a node that has turned out to be running.
func (s *Set) Remove(n membership.Node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.names, n.String()); i >= 0 {
		s.names = slices.Delete(s.names, i, i+1)
	}
}

// Has reports whether the process of n is known to have exited.
func (s *Set) Has(n membership.Node) bool { return s.HasOwner(n.String()) }

// HasOwner is like [Set.Has], but takes the owner name of a lease. Troupe's components use
// [membership.Node.String] as that name.
func (s *Set) HasOwner(owner string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.names, owner)
}

// Departure is published by remoting when a peer has announced that its system is stopping, or when
// another incarnation has taken the peer's address. Unlike a quarantine, it shows for certain that
// the peer is gone.
type Departure struct{ Node membership.Node }
