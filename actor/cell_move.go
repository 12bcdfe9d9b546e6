package actor

import (
	"slices"

	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

// This file supports moving an entity to another node. A move begins with a marker, which is a
// lifecycle.Drain with Marker set. From then on the cell reports the actor's activity to its
// lifecycle.Host, and the host decides when the actor stops.

// beginMove marks the actor as moving to another node, so that its lifecycle.Host is consulted
// after each message. It does nothing if the actor is already draining or moving.
func (c *cell) beginMove(marker lifecycle.Drain) {
	c.forgetCancelledDrain()
	if c.extras().drain == nil {
		c.x.drain = &draining{repeat: marker, timerRule: lifecycle.AwaitTimerWork}
	}
}

// isMoving reports whether the actor is about to move to another node, and is waiting for its
// lifecycle.Host to choose the moment to stop.
func (c *cell) isMoving() bool { return c.x != nil && c.x.drain != nil && c.x.drain.repeat.Marker }

// reachMarker handles marker, the Drain that announces a move to another node. The actor stops at
// once if its lifecycle.Host agrees, and is otherwise marked as moving.
func (c *cell) reachMarker(marker lifecycle.Drain) {
	if c.mayFollow(marker, true) {
		c.beginStop()
		return
	}
	c.beginMove(marker)
}

// reportToHost asks the lifecycle.Host of a moving actor whether the actor can stop now. If so, the
// actor stops before its next message.
func (c *cell) reportToHost() {
	c.forgetCancelledDrain()
	if c.isMoving() && c.active() && c.mayFollow(c.x.drain.repeat, false) {
		c.signal(signal{kind: signalStop})
	}
}

// mayFollow asks the actor's lifecycle.Host whether the actor may stop now in order to move to
// another node. atMarker is true if marker, the Drain that announces the move, has just been taken
// from the mailbox.
func (c *cell) mayFollow(marker lifecycle.Drain, atMarker bool) bool {
	host := hostOf(c.actor)
	return host != nil && host.MayFollow(hostedTurn{c}, marker, atMarker)
}

func (t hostedTurn) Report(marker lifecycle.Drain) {
	if t.c.active() {
		t.c.beginMove(marker)
		t.c.continueDrain()
	}
}

func (t hostedTurn) SetTimerRule(marker lifecycle.Drain, rule lifecycle.TimerRule) {
	t.c.beginMove(marker)
	t.c.x.drain.timerRule = rule
}

func (t hostedTurn) HasOnlyTicks() bool {
	return !slices.ContainsFunc(t.c.mailbox.snapshot(), func(env envelope) bool { return !endsWithActor(env) })
}

func (t hostedTurn) CanMailboxTravel(travels func(lifecycle.Message[PID]) bool) bool {
	return !slices.ContainsFunc(t.c.mailbox.snapshot(), func(env envelope) bool {
		return !endsWithActor(env) && !travels(lifecycle.Message[PID]{Msg: env.msg, From: PID{p: env.from}})
	})
}

func (t hostedTurn) IsBacklogPortable(travels func(lifecycle.Message[PID]) bool) bool {
	behindMarker := false
	for _, env := range t.c.mailbox.snapshot() {
		behindMarker = behindMarker || isMarker(env.msg)
		if comesOnlyOnce(env.msg) {
			return false
		}
		if endsWithActor(env) {
			continue
		}
		if behindMarker || t.c.isFromFamily(env) || !travels(lifecycle.Message[PID]{Msg: env.msg, From: PID{p: env.from}}) {
			return false
		}
	}
	return true
}

// undoUnstash reverses a [Context.Unstash] that released only part of the stash. It moves the
// released messages that are still in the mailbox back to the front of the stash, which restores
// their original order.
func (c *cell) undoUnstash() {
	l := c.x.load
	if l == nil || !l.partly {
		return
	}
	front := c.takeFront(min(l.unstashed, c.mailbox.length()))
	c.x.stash = append(front, c.x.stash...)
	c.countStashed(len(front))
}

func isMarker(msg any) bool {
	d, ok := untraced(msg).(lifecycle.Drain)
	return ok && d.Marker && !d.IsCancelled()
}

// comesOnlyOnce reports whether msg is a runtime message that would be lost for good if the actor
// moved now: the tick of a one-shot timer, a Terminated, or a runtime message that was stashed.
func comesOnlyOnce(msg any) bool {
	switch m := msg.(type) {
	case *timer:
		return m.every == 0 && !m.cancelled
	case *terminatedNote, *stashedOwn:
		return true
	}
	return false
}

// endsWithActor reports whether env is a runtime message, such as a timer tick, that concerns only
// this incarnation and so needn't be passed on when the actor moves.
func endsWithActor(env envelope) bool {
	switch untraced(env.msg).(type) {
	case *timer, *terminatedNote, *idleTick, *stashedOwn, *coalesced, Identify, lifecycle.Drain:
		return true
	}
	if env.from == nil {
		return false
	}
	_, measures := env.from.t.(*stopwatch)
	return measures
}

// snapshot returns a copy of the waiting messages, in the order of their arrival. It must be called
// on the actor's turn.
func (m *mailbox) snapshot() (all []envelope) {
	if m.hasFirst {
		all = append(all, m.first)
	}
	if m.special != nil {
		return slices.Concat(all, m.special.snapshot())
	}
	b := m.lock()
	defer b.mu.Unlock()
	return b.appendTo(all)
}
