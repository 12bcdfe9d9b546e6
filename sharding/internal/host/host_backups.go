package host

import ()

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
