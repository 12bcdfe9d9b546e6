package gossip

import "github.com/troupe-go/troupe/cluster/membership"

// past is one version of the membership state with its digest. It serves as the base of a [Delta].
type past struct {
	hash uint64
	// state is one version of the membership state. Its State.seen field lists the members that are
	// known to have had this version.
	state State
}

// trail keeps recent versions of the membership state that this node has shared with others. A
// member that has one of them can be updated with a [Delta] instead of the whole state.
type trail struct {
	values []past // recent versions of the state, newest last
}

// maxTrail is the number of earlier states that are kept as bases for deltas. A member that is
// further behind is sent the whole state.
const maxTrail = 16

// add stores the state s under its digest hash, and evicts the oldest state if the trail is full.
// If s is already stored, add only merges the sets of members that have seen it.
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

// find returns the index of the stored state whose digest is hash, or -1 if there is none.
func (h *trail) find(hash uint64) int {
	for i := len(h.values) - 1; i >= 0; i-- {
		if h.values[i].hash == hash {
			return i
		}
	}
	return -1
}

// held records that the member n has seen the stored state whose digest is hash.
func (h *trail) held(hash uint64, n membership.Node) {
	if i := h.find(hash); i >= 0 {
		h.values[i].state = h.values[i].state.seenBy(n)
	}
}

// latestOf returns the newest stored state that the member n is known to have seen, or false if
// there is none.
func (h *trail) latestOf(n membership.Node) (past, bool) {
	for i := len(h.values) - 1; i >= 0; i-- {
		if h.values[i].state.Seen(n) {
			return h.values[i], true
		}
	}
	return past{}, false
}
