package assoc

import "time"

// Used notes that the address is in use.
func (a *Association) Used(now time.Time) { a.usedAt = now }

// quiet reports whether nothing is going on with the address.
func (a *Association) quiet() bool {
	if len(a.pendingInbounds)+len(a.unsent)+len(a.held)+a.out.kept.len() > 0 || a.suspect != 0 || a.watch.on || a.doubted || a.leaving != leaveNot {
		return false
	}
	for k := range a.lanes {
		if a.lanes[k].phase != laneIdle {
			return false
		}
	}
	return true
}

// disusedAt is when to check an address that has been unused for a long time.
func (a *Association) disusedAt() time.Time {
	switch {
	case a.usedAt.IsZero() || !a.quiet():
		return time.Time{}
	case a.peer.UID == 0 && len(a.gone) > 0:
		return a.usedAt.Add(2 * a.lim.Forget) // by then, incarnations that don't know yet that they are gone have knocked
	}
	return a.usedAt.Add(a.lim.Forget)
}

// checkDisuse probes the incarnation that may still be at an unused address, unless the
// shell vouches for it. If there is none, the address is forgotten, with its whole
// history.
func (a *Association) checkDisuse(now time.Time, s ShellState) {
	a.Used(now)
	switch {
	case a.peer.UID == 0:
		a.gone, a.usedAt = nil, time.Time{}
		a.emit(Forget{})
	case !s.KnownAlive:
		a.doubted = true
		a.Probe(now)
	}
}

// PeerLimitReached notes that this node knows too many addresses: an address that has been unused
// for twice Limits.Idle is checked now.
func (a *Association) PeerLimitReached(now time.Time, knownAlive bool) {
	if a.quiet() && !a.usedAt.IsZero() && !now.Before(a.usedAt.Add(2*a.lim.Idle)) {
		a.checkDisuse(now, ShellState{KnownAlive: knownAlive})
	}
}

// probeFailed notes that the address hasn't answered a probe.
func (a *Association) probeFailed(now time.Time) {
	a.suspect, a.silence = 0, silence{}
	if a.doubted {
		a.doubted = false
		a.endIncarnation(now, a.peer.UID, Unused)
	}
}
