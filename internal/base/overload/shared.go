package overload

import (
	"sync"
	"sync/atomic"
)

// sharedValues recognizes large values that many messages point to, such as a catalog. Those take no memory per message.
// It keeps addresses, not pointers, so it keeps no value alive. The zero value is ready, and safe for concurrent use.
type sharedValues struct {
	known [8]atomic.Uintptr

	mu         sync.Mutex
	candidates [8]candidate
	nextKnown  int
	next       int
}

type candidate struct {
	address uintptr
	size    int64
	seen    int
}

const (
	// minSharedSize is the size below which it doesn't matter whether a value is shared.
	minSharedSize = 4 << 10
	// sharedAfter is how often a value is measured until it counts as shared.
	sharedAfter = 8
)

func (s *sharedValues) has(address uintptr) bool {
	for i := range s.known {
		if s.known[i].Load() == address {
			return true
		}
	}
	return false
}

// note records that a value has been measured.
func (s *sharedValues) note(address uintptr, size int64) {
	if size < minSharedSize {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.candidates {
		if c := &s.candidates[i]; c.address == address && c.size == size {
			c.seen++
			if c.seen == sharedAfter {
				s.known[s.nextKnown].Store(address)
				*c, s.nextKnown = candidate{}, (s.nextKnown+1)%len(s.known)
			}
			return
		}
	}
	s.candidates[s.next], s.next = candidate{address, size, 1}, (s.next+1)%len(s.candidates)
}
