package assoc

import (
	"time"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// ShellState is what an association has to know about the shell when time passes.
type ShellState struct {
	Wanted     [proto.LaneMax]bool   // messages wait on the lane
	Unused     [proto.LaneMax]bool   // the lane was closed because nothing was sent since the last check
	Sent       [proto.LaneMax]uint64 // messages ever sent on the lane
	KnownAlive bool                  // the current incarnation is known to be alive, although it isn't used
	Watched    bool                  // an actor here watches an actor of the current incarnation
}

// laneDeadlines and deadlines list everything that an association does by the clock, in
// the order in which Tick does it: when it is due (zero: never), and what happens then.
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

// Tick does everything that is due. It may be called at any time.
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

// Next returns when Tick next has something to do; false: never.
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

// IsIdleCheckDue reports whether Tick will check if an open lane is used, and so needs
// [ShellState].Unused.
func (a *Association) IsIdleCheckDue(now time.Time, lane proto.LaneID) bool {
	return isDue(now, a.idleCheckAt(lane))
}

// IsDisuseCheckDue reports whether Tick will check if the address is used, and so needs
// [ShellState].Vouched.
func (a *Association) IsDisuseCheckDue(now time.Time) bool { return isDue(now, a.disusedAt()) }
