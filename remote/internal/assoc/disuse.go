package assoc

import "time"

// Used records activity for the address, which postpones probing and forgetting it.
func (a *Association) Used(now time.Time) { a.usedAt = now }

// quiet reports whether the association is completely idle: it has no outbound connections, no
// pending system messages, and no probe, heartbeat or shutdown in progress.
func (a *Association) quiet() bool {
	if len(a.pendingInbounds)+len(a.unsent)+len(a.held)+a.out.kept.len() > 0 || a.unconfirmedUID != 0 || a.watch.on || a.probingIdle || a.leaving != leaveNot {
		return false
	}
	for k := range a.lanes {
		if a.lanes[k].phase != laneIdle {
			return false
		}
	}
	return true
}

// disusedAt returns when the idle address is due to be probed or forgotten, or zero if it is in
// use.
func (a *Association) disusedAt() time.Time {
	switch {
	case a.usedAt.IsZero() || !a.quiet():
		return time.Time{}
	case a.peer.UID == 0 && len(a.gone) > 0:
		// Remember dead incarnations for longer, so that a quarantined node that is still running
		// has time to dial and be refused.
		return a.usedAt.Add(2 * a.lim.Forget)
	}
	return a.usedAt.Add(a.lim.Forget)
}

// checkDisuse is called when the peer's address has been unused for a long time. If no current
// incarnation of the peer is known, it discards all state for the address, including the list of
// dead incarnations. If one is known, it probes whether that incarnation is still running;
// s.KnownAlive makes the probe unnecessary.
func (a *Association) checkDisuse(now time.Time, s ShellState) {
	a.Used(now)
	switch {
	case a.peer.UID == 0:
		a.gone, a.usedAt = nil, time.Time{}
		a.emit(Forget{})
	case !s.KnownAlive:
		a.probingIdle = true
		a.Probe(now)
	}
}

// PeerLimitReached is called when this node's table of peers is full. If the address has been idle
// for twice Limits.Idle, it is probed or forgotten ahead of schedule. knownAlive suppresses the
// probe.
func (a *Association) PeerLimitReached(now time.Time, knownAlive bool) {
	if a.quiet() && !a.usedAt.IsZero() && !now.Before(a.usedAt.Add(2*a.lim.Idle)) {
		a.checkDisuse(now, ShellState{KnownAlive: knownAlive})
	}
}

// probeFailed gives up on a probe that the address hasn't answered. If the probe was checking a
// long-idle incarnation, that incarnation is declared gone.
func (a *Association) probeFailed(now time.Time) {
	a.unconfirmedUID, a.silence = 0, silence{}
	if a.probingIdle {
		a.probingIdle = false
		a.endIncarnation(now, a.peer.UID, Unused)
	}
}
