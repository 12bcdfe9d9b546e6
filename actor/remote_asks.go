package actor

import (
	"sync"

	"github.com/troupe-go/troupe/internal/base/concurrent"
)

const (
	askStripes = 16  // number of stripes in the table of asks from other nodes
	asksFirst  = 32  // initial size of a stripe's table
	asksMax    = 512 // maximum size of a stripe's table
	asksNearby = 8   // number of consecutive slots that are probed for an ask
)

// processTable holds an concurrent.WeakMap from locations to refs. It hides the map's generic type,
// so that packages that use [System] don't have to compile that type again.
type processTable struct{ lazy concurrent.Lazy }

// interned returns the map in t. It is a function because a method's signature would expose the
// generic type that processTable hides.
func interned(t *processTable) *concurrent.WeakMap[Location, process] {
	return concurrent.Get[concurrent.WeakMap[Location, process]](&t.lazy)
}

// askStripe is one stripe of the table that interns the refs to asks on other nodes. These refs are
// numerous and short-lived, so registering a garbage-collector cleanup for each would be too
// expensive. The stripe holds them strongly instead, until they are answered or evicted.
type askStripe struct {
	mu      sync.Mutex
	held    heldAsks
	evicted processTable
	// evicts is set once any unanswered ask has been moved to the overflow table (evicted), which
	// lookups must then search too.
	evicts bool
	_      cacheLine
}

// intern returns the ref to the ask at loc, and calls make if there is none.
func (s *askStripe) intern(loc *Location, make func() *process) *process {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t := s.held.find(loc); t != nil {
		return &t.process
	}
	if s.evicts {
		if p := interned(&s.evicted).Get(*loc); p != nil {
			return p
		}
	}
	p := make()
	if t, ok := p.t.(*remoteTarget); ok {
		s.held.hold(t, s.evict)
	}
	return p
}

// evict moves the ask t to s.evicted, where it stays until it is garbage collected, like the ref of
// a remote actor. The caller must hold s.mu.
func (s *askStripe) evict(t *remoteTarget) {
	s.evicts = true
	interned(&s.evicted).GetOrMake(t.loc, func() *process { return &t.process })
}

// answered removes the remote ask at loc from the table of unanswered asks, so that its ref can be
// garbage collected. It is called just before the answer is sent.
func (s *askStripe) answered(loc *Location) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held.remove(loc)
}

// heldAsks holds asks from other nodes that wait for their answer. It is a hash table
// keyed by the numbers of the asks, which the asking nodes draw at random. It isn't safe
// for concurrent use; the zero value is empty.
type heldAsks struct {
	places []*remoteTarget // slots of the hash table; the length is a power of two
}

// place returns the slot at offset nearby in the probe sequence for the ask number id.
func (h *heldAsks) place(id uint64, nearby int) **remoteTarget {
	return &h.places[(id/askStripes+uint64(nearby))&uint64(len(h.places)-1)]
}

// at returns the slot that contains the ask at loc, or nil if the ask isn't in the table.
func (h *heldAsks) at(loc *Location) **remoteTarget {
	places, id := h.places, loc.ID
	if len(places) == 0 {
		return nil
	}
	first, mask := id/askStripes, uint64(len(places)-1)
	for k := range uint64(asksNearby) {
		// Another node may use the same UID and ID, so compare the whole location. The comparison
		// is skipped if loc points to the ask's own field.
		if p := &places[(first+k)&mask]; *p != nil && (*p).loc.ID == id && (&(*p).loc == loc || (*p).loc == *loc) {
			return p
		}
	}
	return nil
}

// find returns the ask at loc, or nil if it isn't held.
func (h *heldAsks) find(loc *Location) *remoteTarget {
	if p := h.at(loc); p != nil {
		return *p
	}
	return nil
}

func (h *heldAsks) remove(loc *Location) {
	if p := h.at(loc); p != nil {
		*p = nil
	}
}

// hold adds the remote ask t, which must not be in the table yet. If the table has no free slot for
// an ask even after growing, hold removes an ask and passes it to evict.
func (h *heldAsks) hold(t *remoteTarget, evict func(*remoteTarget)) {
	for !h.put(t) {
		if len(h.places) == asksMax {
			p := h.place(t.loc.ID, 0)
			evict(*p)
			*p = t
			return
		}
		h.grow(evict)
	}
}

// put stores t in the first free slot of its probe sequence. It returns false if all those slots
// are taken.
func (h *heldAsks) put(t *remoteTarget) bool {
	for k := range min(asksNearby, len(h.places)) {
		if p := h.place(t.loc.ID, k); *p == nil {
			*p = t
			return true
		}
	}
	return false
}

func (h *heldAsks) grow(evict func(*remoteTarget)) {
	old := h.places
	h.places = make([]*remoteTarget, max(2*len(old), asksFirst))
	for _, t := range old {
		if t != nil && !h.put(t) { // rare: all slots in its probe sequence are taken
			evict(t)
		}
	}
}
