package logging

import (
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const (
	// stackEvery is the minimum time between two logged stacks of panics at the same
	// place.
	stackEvery = 10 * time.Second
	// stackPlaces is the maximum number of panic locations that [Stacks] remembers.
	stackPlaces = 256
)

// PanicPlace is the type of an actor and the place in the code where it panicked.
type PanicPlace struct {
	Actor string
	PC    uintptr
}

// Stacks keeps the log short when an actor panics on every message: each failure gets a
// line, but the stack is logged only once per stackEvery.
type Stacks struct {
	mu     sync.Mutex
	logged placeCache
}

// placeCache is an LRU cache of the time at which each panic location's stack was last logged. It
// is an interface so that packages that refer to actor.System needn't compile the generic cache
// type.
type placeCache interface {
	Get(PanicPlace) (time.Time, bool)
	Add(PanicPlace, time.Time) (evicted bool)
	Len() int
}

// Due reports whether the stack of a panic should be logged.
func (s *Stacks) Due(place PanicPlace, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logged == nil {
		s.logged, _ = simplelru.NewLRU[PanicPlace, time.Time](stackPlaces, nil) // fails only for sizes below 1
	}
	if at, ok := s.logged.Get(place); ok && now.Sub(at) < stackEvery {
		return false
	}
	s.logged.Add(place, now)
	return true
}
