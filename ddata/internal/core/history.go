package core

import "github.com/troupe-go/troupe/ddata/internal/crdt"

// Limits on the recent changes that are recorded for a large value.
const (
	// firstWindow is the number of recent changes that nodes exchange at the first retry of a read.
	// Each further retry exchanges four times as many.
	firstWindow = 8
	// changesKept is the maximum number of recent changes that are recorded for a value.
	changesKept = 512
	// recordedRounds is the number of gossip rounds for which a node keeps recording a value's
	// changes after a read has needed them.
	recordedRounds = 3
)

// history holds the recent versions and changes of a large value. Other nodes may not have received
// these changes yet, and sending them is much cheaper than sending the value.
type history struct {
	// older and newer are the replicated value as it was at the start of the previous and the
	// current round of gossip. Both share most of their memory with the current value.
	older, newer crdt.Keyed

	// rounds is the number of further gossip rounds during which the value's changes are recorded;
	// 0 if they aren't being recorded.
	rounds  int
	last    crdt.Keyed   // the replicated value after its last recorded change
	changes []crdt.Keyed // deltas of the value's recent changes, oldest first
}

// advance records k as the value at the start of a new gossip round. It discards the recorded
// changes if no read has needed them recently.
func (h *history) advance(k crdt.Keyed) {
	h.older, h.newer = h.newer, k
	h.rounds = max(h.rounds-1, 0)
	if h.rounds == 0 {
		h.last, h.changes = crdt.Keyed{}, nil
	}
}

// record appends to the history the change that produced k, the new version of a set or map. It
// does nothing unless recording is active.
//
// If the change is too large to record, record clears the history. The unrecorded change may have
// overwritten entries of the earlier changes, which would then be outdated.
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

// earlier returns e's value as it was two gossip rounds ago, whose changes should have reached all
// nodes by now. It returns the zero Keyed if e has no history.
func (e *entry) earlier() crdt.Keyed {
	if e.large == nil {
		return crdt.Keyed{}
	}
	return e.large.history.older
}

// recent returns the latest changes of the large value e as one delta. window selects how many:
// none for 0, firstWindow for 1, and four times as many for each further step. The result is nil if
// there are no changes, or if the delta is too large to be worth sending. Changes are only recorded
// after recent has been called for e.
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
