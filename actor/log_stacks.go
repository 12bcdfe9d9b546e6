package actor

import (
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
)

const (
	// stackEvery is the minimum time between two logged stacks of panics at the same
	// place.
	stackEvery = 10 * time.Second
	// stackPlaces is how many places are remembered.
	stackPlaces = 256
)

// panicPlace is the type of an actor and the place in the code where it panicked.
type panicPlace struct {
	actor string
	pc    uintptr
}

// stacks keeps the log short when an actor panics on every message: each failure gets a
// line, but the stack is logged only once per stackEvery.
type stacks struct {
	mu     sync.Mutex
	logged placeCache
}

// placeCache hides a generic LRU cache from the packages that name a [System].
type placeCache interface {
	Get(panicPlace) (time.Time, bool)
	Add(panicPlace, time.Time) (evicted bool)
	Len() int
}

// due reports whether the stack of a panic should be logged.
func (s *stacks) due(place panicPlace, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.logged == nil {
		s.logged, _ = simplelru.NewLRU[panicPlace, time.Time](stackPlaces, nil) // fails only for sizes below 1
	}
	if at, ok := s.logged.Get(place); ok && now.Sub(at) < stackEvery {
		return false
	}
	s.logged.Add(place, now)
	return true
}

func placeOf(actor any, p *PanicError) panicPlace {
	return panicPlace{fmt.Sprintf("%T", actor), p.pc}
}
