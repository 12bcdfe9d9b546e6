package actor

import (
	"math"

	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

// This file counts an actor's asynchronous work, so that a graceful stop (lifecycle.Drain) knows
// what to wait for, and a move knows whether the actor's warm state is complete.

// workKind specifies which counter includes a piece of asynchronous work, apart from cell.accepted.
type workKind uint8

const (
	plainWork workKind = iota // no further counter includes it
	// readWork was started by a read-only request while the actor was waiting to move to another
	// node. draining.readWork counts it.
	readWork
	// timerWork is accepted work that a timer or a watch has started. extras.timerWork counts it.
	timerWork
	// ignoredWork is background work only because a stop had begun. draining.ignoredWork counts it.
	ignoredWork
)

// acceptWork decides whether a Drain must wait for the work whose callback is k, and counts the
// work if so. A Drain doesn't wait for background work: work that is started while the actor isn't
// in the running phase (as in PreStart), by other background work, or by a timer or watch during a
// drain that ignores such work.
func (c *cell) acceptWork(k *continuation) {
	switch {
	case c.hasOrigin() && c.timerRule() == lifecycle.IgnoreTimerWork:
		c.ignoreWork(k)
	case c.background || c.phase != running:
		k.background = true
	default:
		c.countWork(k)
	}
}

// acceptCancellableWork is called after acceptWork for the work of [GoWith], which a Drain waits for
// even if PreStart or background work has started it.
func (c *cell) acceptCancellableWork(k *continuation) {
	switch {
	case !k.background || k.kind == ignoredWork:
	case c.timerRule() == lifecycle.IgnoreTimerWork:
		c.ignoreWork(k)
	default:
		c.countWork(k)
	}
}

// hasOrigin reports whether a timer or a watch has produced the current message. In a callback,
// that is the message whose handler started the work.
func (c *cell) hasOrigin() bool { return c.x != nil && c.x.origin != nil }

func (c *cell) ignoreWork(k *continuation) {
	k.background, k.kind = true, ignoredWork
	c.x.drain.ignoredWork++
}

// countWork counts an asynchronous operation in c.accepted, so that a graceful stop (Drain) waits
// for it. k is the operation's callback. If the counter is at its maximum, the operation is instead
// marked as background work, for which a Drain doesn't wait.
func (c *cell) countWork(k *continuation) {
	k.background = c.accepted == math.MaxUint16 // a wider counter would enlarge every actor
	if k.background {
		return
	}
	c.accepted++
	c.status.setWorking(true)
	if c.isMoving() && !k.await {
		c.noteWorkInMove(k)
	}
	if c.hasOrigin() {
		c.spendOrigin()
		if k.kind == plainWork {
			k.kind = timerWork
			c.x.timerWork++
		}
	}
}

// uncountWork removes work of the given kind from its counter, when its callback is about to run.
func (c *cell) uncountWork(kind workKind) {
	// The counters of a drain stop at 0, because the work may be from a move that was called off.
	switch d := c.x.drain; {
	case kind == timerWork:
		c.x.timerWork--
	case kind == readWork && d != nil:
		d.readWork = max(d.readWork-1, 0)
	case kind == ignoredWork && d != nil:
		d.ignoredWork = max(d.ignoredWork-1, 0)
	}
}

// forgetWork resets the counters of all kinds of work, when an incarnation ends. c.x must not be
// nil.
func (c *cell) forgetWork() {
	c.x.timerWork = 0
	if d := c.x.drain; d != nil {
		d.readWork, d.ignoredWork = 0, 0
	}
}

// hasUnfinishedWork reports whether stopping now would drop a callback on which the actor's state
// may depend; see lifecycle.End.CancelledWork.
func (c *cell) hasUnfinishedWork() bool {
	open := int(c.accepted)
	if c.x != nil && c.x.drain != nil {
		open += c.x.drain.ignoredWork - c.x.drain.readWork
	}
	return open > 0 || c.awaiting > 0
}
