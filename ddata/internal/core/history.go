package core

import "github.com/troupe-go/troupe/ddata/internal/crdt"

// Limits of a history.
const (
	// firstWindow is the number of changes in the first window. Each further window has four times as many.
	firstWindow = 8
	// changesKept is the number of changes in the widest window.
	changesKept = 512
	// recordedRounds is for how many rounds of gossip a node records changes after a read has needed them.
	recordedRounds = 3
)

// history is the recent past of a large value: what may still be in flight to other nodes.
type history struct {
	// The value at the last two rounds of gossip. Both share most of their memory with the current value.
	older, newer crdt.Keyed

	rounds  int          // for how many more rounds changes are recorded; 0: they aren't
	last    crdt.Keyed   // the version after the last recorded change
	changes []crdt.Keyed // deltas, oldest first
}

// advance begins a round of gossip.
func (h *history) advance(k crdt.Keyed) {
	h.older, h.newer = h.newer, k
	h.rounds = max(h.rounds-1, 0)
	if h.rounds == 0 {
		h.last, h.changes = crdt.Keyed{}, nil
	}
}

// record notes a new version. A change that is too large for a window ends the history, because it may have
// replaced entries of earlier changes.
func (h *history) record(k crdt.Keyed) {
	if h.rounds == 0 {
		return
	}
	if delta, ok := k.After(h.last, changesKept); ok {
		if len(h.changes) == changesKept {
			h.changes[0], h.changes = crdt.Keyed{}, h.changes[1:]
		}
		h.changes = append(h.changes, delta)
	} else {
		h.changes = nil
	}
	h.last = k
}

// earlier returns a version whose deltas should have reached all nodes, or zero if the value has no history.
func (e *entry) earlier() crdt.Keyed {
	if e.large == nil {
		return crdt.Keyed{}
	}
	return e.large.history.older
}

// recent returns the changes in a window, counted from 1, as a delta; nil if there are none, or too many. The
// first call begins to record changes.
func (c *Core) recent(e *entry, window int) crdt.Value {
	k, ok := e.Value.(crdt.Keyed)
	if !ok || e.large == nil {
		return nil
	}
	h := &e.large.history
	h.rounds, h.last = recordedRounds, k
	if window == 0 {
		return nil
	}
	count := firstWindow << (2 * (min(window, maxComparisons) - 1))
	delta := k.Restate(h.changes[max(len(h.changes)-count, 0):])
	if delta == nil || len(e.with(delta).append(nil)) > min(e.size, c.cfg.ItemBytes) {
		return nil
	}
	return delta
}
