package actor

import (
	"slices"

	"github.com/troupe-go/troupe/internal/base/lifecycle"
)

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
	if c.x != nil && c.x.drain != nil {
		a.Lingers, a.WorkBegan = c.x.drain.waiting && c.active(), c.x.drain.workBegan
	}
	return a
}

func (t hostedTurn) Withdraw(travels func(lifecycle.Message[PID]) bool) (withdrawn []lifecycle.Message[PID]) {
	c := t.c
	if !c.active() || c.mailbox.special != nil {
		return nil
	}
	var staying []envelope
	withdraws := true
	for _, env := range slices.Backward(c.emptyMailbox()) {
		m := lifecycle.Message[PID]{Msg: env.msg, From: PID{p: env.from}}
		foreign := !c.staysInMailbox(env)
		withdraws = withdraws && (!foreign || travels(m))
		if !foreign || !withdraws {
			staying = append(staying, env)
			continue
		}
		noteUnqueued(env.from)
		withdrawn = append(withdrawn, m)
		c.observeHandling(envelope{msg: lifecycle.Salvaged{}, from: env.from}, false)
	}
	slices.Reverse(staying)
	slices.Reverse(withdrawn)
	if len(staying) > 0 {
		c.mailbox.prepend(staying, c.sys)
	}
	return withdrawn
}

// emptyMailbox takes the messages that are in the mailbox now.
func (c *cell) emptyMailbox() (all []envelope) {
	for range c.mailbox.length() + 1 { // the length doesn't count the message that made the turn due
		env, ok := c.mailbox.pop()
		if !ok {
			break
		}
		all = append(all, env)
	}
	return all
}

// staysInMailbox reports whether an entry of the mailbox comes from the runtime, the actor or one of its children.
func (c *cell) staysInMailbox(env envelope) bool {
	switch untraced(env.msg).(type) {
	case *timer, *terminatedNote, *idleTick, *stashedOwn, *coalesced, *adapted, Identify, PoisonPill, Kill, lifecycle.Drain:
		return true
	}
	if env.from == nil {
		return false
	}
	switch from := env.from.t.(type) {
	case *stopwatch:
		return true
	case *cell:
		return from == c || from.parent == c
	}
	return false
}

// noteRecovery tells the actor's host that a call of Await in the background has ended.
func (c *cell) noteRecovery() {
	if r, ok := salvagerIn(c.actor).(lifecycle.Recoverer); ok {
		r.Recovered(lifecycle.RecovererMark{})
	}
}
