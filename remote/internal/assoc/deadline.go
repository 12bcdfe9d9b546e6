package assoc

import (
	"time"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// ShellState is a snapshot of state outside the association, such as that of the send queues.
// Package remote passes it to [Association.Tick] and [Association.Leave].
type ShellState struct {
	Wanted [proto.LaneMax]bool // for each lane, whether its send queue needs a connection
	// Unused is set for each lane whose send queue was detached from its connection, because
	// nothing was sent since the last idle check.
	Unused     [proto.LaneMax]bool
	Sent       [proto.LaneMax]uint64 // total number of messages ever queued on each lane
	KnownAlive bool                  // whether the idle peer can be assumed alive without a probe
	Watched    bool                  // whether a local actor watches an actor of the peer
}

// laneDeadlines and deadlines list the timed actions of each lane and of the whole association, in
// the order in which Tick runs them. In each entry, at returns when the action is due, or zero if
// it isn't scheduled, and act performs it.
var (
	laneDeadlines = [...]struct {
		at  func(*Association, proto.LaneID) time.Time
		act func(*Association, time.Time, proto.LaneID, ShellState)
	}{
		{(*Association).idleCheckAt, (*Association).checkIdle},
		{(*Association).answerAt, (*Association).giveUpDialing},
		{(*Association).redialAt, (*Association).redial},
		{(*Association).stuckAt, (*Association).endStuck},
		{(*Association).signOfLifeAt, (*Association).checkSignOfLife},
		{(*Association).deliverAt, (*Association).dropOverdue},
	}
	deadlines = [...]struct {
		at  func(*Association) time.Time
		act func(*Association, time.Time, ShellState)
	}{
		{(*Association).confirmAt, (*Association).refuseUnconfirmed},
		{(*Association).releaseAt, (*Association).release},
		{(*Association).heartbeatAt, (*Association).beat},
		{(*Association).halfOpenAt, (*Association).replaceHalfOpen},
		{(*Association).resendAt, (*Association).resend},
		{(*Association).giveUpAt, (*Association).giveUp},
		{(*Association).giveUpUnsentAt, (*Association).giveUpUnsent},
		{(*Association).disusedAt, (*Association).checkDisuse},
	}
)

func isDue(now, at time.Time) bool { return !at.IsZero() && !now.Before(at) }

// Tick runs all timed actions that are due at now. Calling it early or repeatedly is harmless.
func (a *Association) Tick(now time.Time, s ShellState) {
	for k := range a.lanes {
		for _, d := range &laneDeadlines {
			if lane := proto.LaneID(k); isDue(now, d.at(a, lane)) {
				d.act(a, now, lane, s)
			}
		}
	}
	for _, d := range &deadlines {
		if isDue(now, d.at(a)) {
			d.act(a, now, s)
		}
	}
}

// Next returns the earliest deadline at which Tick must be called, or false if there is none.
func (a *Association) Next() (time.Time, bool) {
	var first time.Time
	add := func(at time.Time) {
		if !at.IsZero() && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	for k := range a.lanes {
		for _, d := range &laneDeadlines {
			add(d.at(a, proto.LaneID(k)))
		}
	}
	for _, d := range &deadlines {
		add(d.at(a))
	}
	return first, !first.IsZero()
}

// IsIdleCheckDue reports whether a Tick at now will check if the connection of lane is unused. If
// so, the caller must fill in [ShellState].Unused.
func (a *Association) IsIdleCheckDue(now time.Time, lane proto.LaneID) bool {
	return isDue(now, a.idleCheckAt(lane))
}

// IsDisuseCheckDue reports whether a Tick at now will check if the long-idle peer still exists. If
// so, the caller must fill in [ShellState].KnownAlive.
func (a *Association) IsDisuseCheckDue(now time.Time) bool { return isDue(now, a.disusedAt()) }
