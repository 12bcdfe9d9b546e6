package actor

// Entities and singletons must run on only one node, so they must not simply continue when their
// frozen process resumes. They are guarded: before the cell starts such an actor, or passes it a
// message or the result of asynchronous work, it consults the system's pause.Guard. While the guard
// is closed, the cell is held. It is suspended as if an ancestor had failed, so it occupies no
// goroutine, keeps its messages and callbacks in order, and can still be stopped.

// guardedOption is the spawn option of a guarded actor. Its descendants are guarded too.
type guardedOption struct{}

func (guardedOption) applySpawn(o *options) { o.guarded = true }

// GuardedOption implements handle.Supervision.
func (runtimeOf) GuardedOption() any { return guardedOption{} }

func (c *cell) isGuarded() bool { return c.status.Load()&guarded != 0 }

// isHeld reports whether a guarded actor must wait, and holds the cell if the guard has closed.
func (c *cell) isHeld() bool {
	if c.status.Load()&onHold != 0 {
		return true
	}
	if g := &c.sys.pauses; !g.IsActive() || g.WasJustOpen() || g.Admits(c) {
		return false
	}
	c.status.Or(onHold)
	c.handle(signal{kind: signalSuspend})
	c.sys.pauses.WhenOpen(func() { c.signal(signal{kind: signalEndHold}) })
	return true
}

// holdsMessage is called for the message env of a guarded actor, which has just been taken from the
// mailbox and counted. If the actor must wait, holdsMessage undoes both and returns true.
func (c *cell) holdsMessage(env envelope) bool {
	if !c.isHeld() {
		return false
	}
	c.mailbox.putBack(env)
	c.handled-- // may wrap around until endBatch adds the batch's count
	return true
}

// endHold lets the actor continue, after the guard has opened.
func (c *cell) endHold() {
	starts := c.status.Load()&startOnHold != 0
	c.status.And(^uint32(onHold | startOnHold))
	c.handle(signal{kind: signalRelease})
	if starts {
		c.start()
	}
}
