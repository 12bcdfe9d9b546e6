package move

import (
	"time"

	"github.com/troupe-go/troupe/internal/base/lifecycle"
)

// State is the state of an entity's move.
//
//	Unmarked → Checking             it has started
//	Checking → Checking             at the marker, it has messages to itself
//	Checking → Working              at the marker, it has work or a stash
//	Checking → Stopping             at the marker, it is at rest; or its backlog follows it
//	Working  → Checking             its work has ended, and its stash is empty
//	Checking | Working → Stopping   the move is forced, no work runs, and its time or that of its stash is over
//	any      → Cancelled            the move is forced, and its time is over
type State uint8

// The states.
const (
	// Unmarked is an entity that is starting, or that was being passivated when the move began. Its messages wait.
	Unmarked State = iota
	// Checking is an entity that has the marker in its mailbox. Its messages wait.
	Checking
	// Working is an entity that has work or a stash, and gets messages.
	Working
	// Stopping is an entity that stops without losing anything.
	Stopping
	// Cancelled is an entity that has been stopped by force.
	Cancelled
)

// sight says how much the host knows of an entity's activity.
type sight uint8

const (
	unobserved sight = iota
	inspecting       // an Inspect hasn't been answered
	observed         // the entity reports after each message
)

// Entity is the move of one entity.
type Entity struct {
	limits     *Limits
	state      State
	sight      sight
	announced  bool
	tickRounds int                // see maxTickRounds
	activity   lifecycle.Activity // as last observed

	began     time.Time
	usedAt    time.Time // of its last message
	workBegan time.Time // of its newest work, or when it last awaited a result
	scanAt    time.Time // from then on, the messages before the marker are a backlog that may follow
	forcedAt  time.Time // zero while the move is voluntary
	deadline  time.Time // of a forced move
}

// Begin returns a voluntary move in the state Unmarked or Checking.
func Begin(now time.Time, limits *Limits, state State) Entity {
	return Entity{limits: limits, state: state, began: now, usedAt: now, scanAt: now.Add(limits.HandOff)}
}

// State returns the state of the move.
func (e *Entity) State() State { return e.state }

// IsForced reports whether the move has a deadline.
func (e *Entity) IsForced() bool { return !e.forcedAt.IsZero() }

// IsAnnounced reports whether the next host should forward the entity's messages.
func (e *Entity) IsAnnounced() bool { return e.announced }

// IsRunning reports whether the entity goes on until the move stops it.
func (e *Entity) IsRunning() bool { return e.state == Checking || e.state == Working }

// AwaitsTimerWork reports whether work that a timer begins keeps the entity from rest.
func (e *Entity) AwaitsTimerWork() bool { return !e.IsForced() && !e.limits.Loops }

// Service returns which messages the entity may get.
func (e *Entity) Service() Service {
	switch {
	case !e.IsRunning():
		return ServeNone
	case !e.IsForced():
		return ServeAll
	case e.activity.WorksOnlyForReads: // further reads would keep the entity from ever resting
		return ServeDependents
	}
	return ServeReads
}

// Step takes an input, and returns what the host has to do.
func (e *Entity) Step(now time.Time, input Input) Effects {
	if e.state == Cancelled {
		return 0
	}
	switch in := input.(type) {
	case Started:
		return e.check(now)
	case Observed:
		workEnded := (e.activity.Works || e.activity.Awaits) && !in.Works && !in.Awaits
		effects := e.observe(now, in)
		if workEnded && e.IsRunning() && e.isLastCall(now) {
			effects |= ScanAll
		}
		return effects
	case Scanned:
		if in.Portable {
			return e.stop()
		}
	case Used:
		e.usedAt = now
	case Tick:
		return e.tick(now)
	case Force:
		e.force(now, now)
	case Abort:
		return e.cut()
	}
	return 0
}

func (e *Entity) observe(now time.Time, in Observed) Effects {
	unstashed := in.Stashed < e.activity.Stashed
	e.sight, e.activity = observed, in.Activity
	e.noteWork(now)
	works := in.Works || in.Awaits
	busy := works || in.Stashed > 0
	if in.AtMarker {
		e.countRound(!busy && (in.OnlyTicks || e.limits.Loops))
	}
	switch {
	case !e.IsRunning():
		return 0
	case in.AtMarker && !busy && (!in.HasBacklog || e.tickRounds > maxTickRounds):
		return e.stop()
	case !works && e.isOutOfTime(now):
		return e.stop()
	case in.AtMarker && busy:
		e.state = Working
		return e.announce() | Serve
	case in.AtMarker:
		return e.announce() | Serve | e.check(now)
	case e.state == Working && !works && unstashed && e.IsForced() && in.HasNextHost: // the next host begins those requests
		return e.check(now) | Scan
	case e.state == Working && !busy:
		return e.check(now)
	case e.state == Checking && !busy && !now.Before(e.scanAt):
		e.scanAt = now.Add(scanEvery)
		return Scan
	case in.HasPriorities && !e.IsForced(): // an urgent message doesn't wait for the marker
		return e.announce()
	}
	return 0
}

func (e *Entity) countRound(onlyTicks bool) {
	if onlyTicks {
		e.tickRounds++
	} else {
		e.tickRounds = 0
	}
}

// isOutOfTime reports whether a forced move no longer waits for an entity without work.
func (e *Entity) isOutOfTime(now time.Time) bool {
	onlyStash := e.activity.Stashed > 0 && !e.activity.HasBacklog
	return e.IsForced() && (!now.Before(e.deadline) || onlyStash && now.Sub(e.forcedAt) >= stashWait)
}

// isLastCall reports whether the entity has begun its latest work during a forced move, and twice that work wouldn't fit any more.
func (e *Entity) isLastCall(now time.Time) bool {
	return e.IsForced() && e.workBegan.After(e.forcedAt) && e.deadline.Sub(now) <= min(lastCall, 2*now.Sub(e.workBegan))
}

func (e *Entity) tick(now time.Time) Effects {
	if e.limits.Linger > 0 && now.Sub(e.began) >= e.limits.Linger {
		e.force(now, e.workBegan) // short work that has just begun isn't why the entity has stayed
	}
	if e.limits.Idle > 0 && now.Sub(e.usedAt) >= e.limits.Idle {
		e.force(now, now)
	}
	overdue := e.IsForced() && !now.Before(e.deadline)
	switch {
	case overdue && (e.activity.Works || now.Sub(e.deadline) >= messageGrace):
		return e.cut()
	case e.IsRunning() && (e.sight == unobserved || e.sight == observed && e.isOutOfTime(now)):
		e.sight = inspecting
		return Inspect
	}
	return 0
}

func (e *Entity) noteWork(now time.Time) {
	switch {
	case e.activity.Awaits:
		e.workBegan = now
	case e.activity.WorkBegan.After(e.workBegan):
		e.workBegan = e.activity.WorkBegan
	}
}

// force gives a voluntary move the time of a hand-off, counted from a time that may be past.
func (e *Entity) force(now, from time.Time) {
	if e.IsForced() {
		return
	}
	e.forcedAt, e.deadline = now, from.Add(e.limits.HandOff)
	if e.deadline.Before(now) {
		e.deadline = now
	}
	if e.sight == observed { // the entity has to learn that its timers begin no more work for which the move waits
		e.sight = unobserved
	}
}

func (e *Entity) announce() Effects {
	if e.announced {
		return 0
	}
	e.announced = true
	return Announce
}

func (e *Entity) check(now time.Time) Effects {
	e.state, e.scanAt = Checking, now.Add(e.limits.HandOff)
	return Mark
}

func (e *Entity) stop() Effects {
	e.state = Stopping
	return Stop
}

func (e *Entity) cut() Effects {
	e.state = Cancelled
	return Cut
}
