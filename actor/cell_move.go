package actor

import (
	"slices"

	"github.com/troupe-go/troupe/internal/base/lifecycle"
)

// In a move, the lifecycle.Host decides when the actor stops. The cell only reports what the actor is doing.

// beginMove makes the actor report to its host, unless the actor drains already.
func (c *cell) beginMove(marker lifecycle.Drain) {
	c.forgetCancelledDrain()
	if c.extras().drain == nil {
		c.x.drain = &draining{repeat: marker, awaitsTimerWork: true}
	}
}

// isMoving reports whether the actor reports to its host.
func (c *cell) isMoving() bool { return c.x != nil && c.x.drain != nil && c.x.drain.repeat.Marker }

// reachMarker is called when the actor has taken a marker from its mailbox.
func (c *cell) reachMarker(marker lifecycle.Drain) {
	if c.mayFollow(marker, true) {
		c.beginStop()
		return
	}
	c.beginMove(marker)
}

// reportToHost shows a moving actor to its host, and stops the actor before its next message if the host says so.
func (c *cell) reportToHost() {
	c.forgetCancelledDrain()
	if c.isMoving() && c.active() && c.mayFollow(c.x.drain.repeat, false) {
		c.signal(signal{kind: signalStop})
	}
}

func (c *cell) mayFollow(marker lifecycle.Drain, atMarker bool) bool {
	host := hostOf(c.actor)
	return host != nil && host.MayFollow(hostedTurn{c}, marker, atMarker)
}

// noteWorkInMove records accepted work that a moving actor begins in the background.
func (c *cell) noteWorkInMove(k *continuation) {
	d := c.x.drain
	d.workBegan = c.sys.clock.Now()
	if TraitsOf(c.msg).ReadOnly {
		k.forRead = true
		d.readWork++
	}
}

// endReadWork is called when the result of work for a read-only request has arrived.
func (c *cell) endReadWork() {
	if c.isMoving() {
		c.x.drain.readWork = max(c.x.drain.readWork-1, 0) // the work may be from a move that was called off
	}
}

func (t hostedTurn) Report(marker lifecycle.Drain) {
	if t.c.active() {
		t.c.beginMove(marker)
		t.c.reportToHost()
	}
}

func (t hostedTurn) IgnoreTimerWork(marker lifecycle.Drain) {
	t.c.beginMove(marker)
	t.c.x.drain.awaitsTimerWork = false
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

// undoUnstash returns the unhandled messages of [Context.Unstash] to the front of the stash, whose other messages are newer.
func (c *cell) undoUnstash() {
	l := c.x.load
	if l == nil || !l.partly {
		return
	}
	front := c.takeFront(min(l.unstashed, c.mailbox.length()))
	c.x.stash = append(front, c.x.stash...)
	c.sys.counters.stashed.Add(int64(len(front)))
}

func isMarker(msg any) bool {
	d, ok := untraced(msg).(lifecycle.Drain)
	return ok && d.Marker && !d.IsCancelled()
}

// comesOnlyOnce reports whether a message of the runtime is due, and wouldn't be repeated.
func comesOnlyOnce(msg any) bool {
	switch m := msg.(type) {
	case *timer:
		return m.every == 0 && !m.cancelled
	case *terminatedNote, *stashedOwn:
		return true
	}
	return false
}

// endsWithActor reports whether an entry of the mailbox comes from the runtime, and concerns only this incarnation.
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

// snapshot returns a copy of the waiting messages, in the order of their arrival. Only the consumer may call it.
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
