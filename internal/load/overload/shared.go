package overload

import (
	"sync"
	"sync/atomic"
)

// sharedValues recognises large values that many messages point to, such as a catalogue, so that
// they aren't counted for each message. It stores addresses rather than pointers, so it keeps no
// value alive. The zero value is ready for use, and is safe for concurrent use.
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
	// sharedAfter is the number of times that a value must be seen, with the same address and size,
	// to count as shared between messages.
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

// note records that a message points to a value with the given address and size. A large value that
// is seen sharedAfter times is marked as shared.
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
