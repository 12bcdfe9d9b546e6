package handoff

import (
	"time"

	"github.com/troupe-go/troupe/sharding/internal/move"
)

// Deadlines holds the time limits of the hand-offs of one entity type. They all derive from
// Limits.HandOff, which is the program's HandOffTimeout.
type Deadlines struct{ move.Limits }

const (
	// splitAfter is how long a shard waits for all its entities before busy ones may linger. Most
	// shards stop completely within that time.
	splitAfter = 200 * time.Millisecond
	// splitEvery is how often the shard checks again whether it can become a linger group.
	splitEvery      = 50 * time.Millisecond
	movesEvery      = 100 * time.Millisecond
	dependentsEvery = 25 * time.Millisecond
	// stuckAfter is how long an entity that was stopped without waiting may take before it counts as
	// stuck.
	stuckAfter = time.Second
)

// Delay returns the duration of the timer for the event due, if a step for the event cause sets it.
func (d *Deadlines) Delay(due, cause Event) time.Duration {
	switch {
	case due == Expire:
		return d.HandOff
	case due == BusyDue: // longer than Stash, so that a stash alone doesn't cancel a hand-off
		return d.HandOff * 3 / 10
	case due == StuckDue:
		return stuckAfter
	case due == SplitDue && cause == Begin:
		return splitAfter
	case due == SplitDue:
		return splitEvery
	case due == MovesDue:
		return movesEvery
	}
	return dependentsEvery
}

// Stash returns how long a stash alone may delay the stop of an entity that is passivated, or whose
// shard moves as a whole. The stash then goes to the entity's next incarnation.
func (d *Deadlines) Stash() time.Duration { return d.HandOff / 4 }

// stepDeadline handles the events that limit how long a hand-off takes.
func (s *State) stepDeadline(e Event, f *Facts) Effects {
	if s.phase == lingering {
		return s.stepLingering(e, f)
	}
	switch {
	// The region may now cancel the hand-off, so the shard must not become a linger group. If the
	// region doesn't, the entities need a deadline.
	case e == BusyDue && f.Entities > 0 && s.maySplit():
		s.busy = haveDeadline
		return LimitEntities | SetMovesTimer | ReportBusy
	case e == BusyDue && f.Entities > 0 && s.AwaitsWork():
		return ReportBusy
	case e == MovesDue && s.busy == haveDeadline:
		return TickMoves
	case e == Expire && f.Entities > 0:
		s.phase = expired
		return ForgetFinished | CutEntities
	case e == StuckDue && f.Entities > 0:
		return ReportStuck
	// The former host can't send its states to anyone else, so they would be lost if the shard stopped.
	// The same may hold for unsaved states, because the next host may be stopping too.
	case (e == Expire || e == StuckDue) && (f.Receiving || f.Saving):
		return SetDeadline
	case e == Expire: // only the store or a former host was still awaited
		s.phase = expired
		return StopShard
	case e == StuckDue:
		return StopShard
	}
	return 0
}

// stepLingering is stepDeadline for a linger group, which has no deadline until the region sets one.
func (s *State) stepLingering(e Event, f *Facts) Effects {
	switch {
	case e == BusyDue && f.Entities > 0:
		return ReportBusy
	case e == MovesDue:
		return TickMoves | ReviewLingerGroup
	case e == Hurry:
		s.busy = haveDeadline
		return LimitEntities
	case e == Expire:
		s.busy = haveDeadline
		return LimitEntities | AbortMoves | ReviewLingerGroup
	case e == StuckDue && f.Entities > 0:
		return ReportStuck
	}
	return 0
}
