package membership

// past is an earlier or current value of the state.
type past struct {
	hash  uint64
	state State // its seen table lists the members known to have had the value
}

// trail keeps the latest values that this node has sent to others. A member that has one
// of them can be brought up to date with a difference.
type trail struct {
	values []past // newest last
}

// maxTrail is the number of values kept. A member that is further behind gets the whole
// state.
const maxTrail = 16

// add keeps a value. If it is already there, add only merges the seen tables.
func (h *trail) add(hash uint64, s State) {
	if i := h.find(hash); i >= 0 {
		s.seen = mergeSorted(s.seen, h.values[i].state.seen, compareNodes, keepFirst)
		h.values[i].state = s
		return
	}
	if len(h.values) == maxTrail {
		copy(h.values, h.values[1:])
		h.values = h.values[:maxTrail-1]
	}
	h.values = append(h.values, past{hash, s})
}

// find returns the index of a value, or -1 if it isn't kept.
func (h *trail) find(hash uint64) int {
	for i := len(h.values) - 1; i >= 0; i-- {
		if h.values[i].hash == hash {
			return i
		}
	}
	return -1
}

// held records that n has had the value with this digest.
func (h *trail) held(hash uint64, n Node) {
	if i := h.find(hash); i >= 0 {
		h.values[i].state = h.values[i].state.seenBy(n)
	}
}

// latestOf returns the newest value that n is known to have had.
func (h *trail) latestOf(n Node) (past, bool) {
	for i := len(h.values) - 1; i >= 0; i-- {
		if h.values[i].state.Seen(n) {
			return h.values[i], true
		}
	}
	return past{}, false
}
