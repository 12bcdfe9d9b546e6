package actor

const (
	asksFirst  = 256  // initial size of the table
	asksMax    = 8192 // maximum size of the table
	asksNearby = 8    // neighbouring places in which an ask may be
)

// heldAsks holds asks from other nodes that wait for their answer. It is a hash table
// keyed by the numbers of the asks, which the asking nodes draw at random. It isn't safe
// for concurrent use; the zero value is empty.
type heldAsks struct {
	places []*remoteTarget // the length is a power of two
}

// place returns one of the places in which the ask with this number may be.
func (h *heldAsks) place(id uint64, nearby int) **remoteTarget {
	return &h.places[(id+uint64(nearby))&uint64(len(h.places)-1)]
}

// at returns the place of the ask at loc, or nil if it isn't held.
func (h *heldAsks) at(loc *Location) **remoteTarget {
	if len(h.places) == 0 {
		return nil
	}
	for k := range asksNearby {
		// Another node may claim the same UID and ID, so compare all of loc.
		if p := h.place(loc.ID, k); *p != nil && (*p).loc.ID == loc.ID && (*p).loc == *loc {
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

// hold adds an ask that is not held yet. It calls evict for every ask that it evicts.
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

// put adds an ask if one of its places is free, and reports whether it did.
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
		if t != nil && !h.put(t) { // rare: all its new places are taken
			evict(t)
		}
	}
}
