package actor

import "github.com/troupe-go/troupe/internal/base/lifecycle"

// visitor implements lifecycle.Visitor.
type visitor struct{}

func (s *System) offerVisitor() {
	_, _ = Extension(s, func(*System) (lifecycle.Visitor[PID], error) { return visitor{}, nil }) // creation can't fail
}

func (visitor) Visit(actor PID, f func(lifecycle.Turn[PID])) {
	if actor.p == nil {
		return
	}
	if c, isLocal := actor.p.t.(*cell); isLocal {
		c.signal(signal{kind: signalVisit, then: &continuation{fn: func() { f(hostedTurn{c}) }}})
	}
}

func (visitor) IsWorking(actor PID) bool {
	if actor.p == nil {
		return false
	}
	c, isLocal := actor.p.t.(*cell)
	return isLocal && c.status.isWorking()
}

// hostedTurn is the lifecycle.Turn of a cell.
type hostedTurn struct{ c *cell }

func (t hostedTurn) Activity() lifecycle.Activity {
	c := t.c
	a := lifecycle.Activity{Awaits: c.awaiting > 0, Works: c.accepted > 0 && c.awaiting == 0, HasBacklog: c.mailbox.any()}
	a.HasTimers = c.x != nil && len(c.x.timers.live) > 0
	a.HasStash = c.x != nil && len(c.x.stash) > 0
	a.HasPriorities = c.mailbox.special != nil
	if c.isMoving() {
		a.WorksOnlyForReads = a.Works && c.x.drain.readWork == int(c.accepted)
		a.WorkBegan = c.x.drain.workBegan
	}
	return a
}

// noteRecovery tells the actor's host that a call of Await in the background has ended.
func (c *cell) noteRecovery() {
	if r, ok := salvagerIn(c.actor).(lifecycle.Recoverer); ok {
		r.Recovered(lifecycle.RecovererMark{})
	}
}
