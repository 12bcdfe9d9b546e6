package host

import "github.com/troupe-go/troupe/sharding/internal/saver"

// statesToOffer removes and returns the states that the next host may fetch.
func (at *hosted) statesToOffer() States {
	offered := at.states.take()
	if at.backup == nil || at.states.forced.Load() || !at.backup.NeedsHandOff() {
		return offered
	}
	if offered.ByID == nil {
		offered.ByID = map[string][]byte{}
	}
	backedUp := at.backup.States()
	at.with(func(s *entitySet) {
		for _, c := range backedUp {
			if s.isParked(c.ID) && offered.ByID[c.ID] == nil {
				offered.ByID[c.ID] = c.State
			}
		}
	})
	return offered
}

// closeBackup reports that the actor of a shard or linger group has stopped.
func (at *hosted) closeBackup() {
	if at.backup != nil {
		at.backup.Close()
	}
}

// endSaves stops saving the states of a shard. If the grant ends with an offer to the next host, endSaves returns
// the states for that offer, and spares those of lingering entities.
func (h *Host) endSaves(at *hosted, hasOffer bool) map[string][]byte {
	if at.saves == nil {
		return nil
	}
	var lingering []string
	if hasOffer && at.lingers {
		lingering = at.ids(func(*record) bool { return true })
	}
	switch {
	case h.isLastHost():
		return at.saves.End(lingering, saver.Nobody)
	case !hasOffer || at.states.forced.Load():
		return at.saves.End(lingering, saver.ByBackup)
	}
	return at.saves.End(lingering, saver.ByHandOff)
}
