package actor

import (
	"math"

	"github.com/troupe-go/troupe/internal/actors/lifecycle"
)

// This file counts an actor's asynchronous work, so that a graceful stop (lifecycle.Drain) knows
// what to wait for.

// workKind specifies what has started a piece of asynchronous work, such as a call of [Go] or
// [AskThen].
type workKind uint8

// A graceful stop waits for the first three kinds, which are called accepted work.
const (
	// requestWork was started for an ordinary message.
	requestWork workKind = iota
	// timerWork was started for the tick of a timer, or for a Terminated.
	timerWork
	// readWork was started for a read-only request while the actor was waiting to move to another
	// node.
	readWork

	// backgroundWork was started by PreStart, or by the callback of other background work.
	backgroundWork
	// ignoredWork would be accepted, but a stop doesn't wait for it: either the stop has the rule
	// lifecycle.IgnoreTimerWork, or the counter of its kind is full.
	ignoredWork
	// lastHook is no kind of work. It is the value of cell.continues during PostStop and PreRestart.
	lastHook
)

func (k workKind) isAccepted() bool { return k < backgroundWork }

// acceptedWork counts, for each kind, the accepted work whose callback hasn't run. Wider counters
// would enlarge every actor.
type acceptedWork [backgroundWork]uint16

// start counts new work of an accepted kind. It returns false if the counter is full.
func (w *acceptedWork) start(kind workKind) bool {
	if w[kind] == math.MaxUint16 {
		return false
	}
	w[kind]++
	return true
}

// end is called when the callback of work of an accepted kind is about to run.
func (w *acceptedWork) end(kind workKind) { w[kind]-- }

// isOpen reports whether any accepted work is unfinished.
func (w *acceptedWork) isOpen() bool { return w[requestWork]|w[timerWork]|w[readWork] != 0 }

// has reports whether work of an accepted kind is unfinished.
func (w *acceptedWork) has(kind workKind) bool { return w[kind] > 0 }

// hasOnly reports whether work is unfinished, and all of it has the given accepted kind.
func (w *acceptedWork) hasOnly(kind workKind) bool { return w.has(kind) && int(w[kind]) == w.total() }

func (w *acceptedWork) total() int { return int(w[requestWork]) + int(w[timerWork]) + int(w[readWork]) }

// acceptWork sets the kind of the work whose callback is k, and counts the work if a graceful stop
// must wait for it.
func (c *cell) acceptWork(k *continuation) {
	switch {
	case c.isInLastHook():
		c.acceptLastWork(k)
	case (c.hasOrigin() || c.continues == ignoredWork) && c.timerRule() == lifecycle.IgnoreTimerWork:
		k.kind = ignoredWork
	case c.continues == backgroundWork || c.phase != running:
		k.kind = backgroundWork
	default:
		c.countWork(k)
	}
}

// acceptCancellableWork is like acceptWork for the work of [GoWith], which a graceful stop waits for
// even if PreStart or background work has started it.
func (c *cell) acceptCancellableWork(k *continuation) {
	c.acceptWork(k)
	switch {
	case k.kind != backgroundWork:
	case c.timerRule() == lifecycle.IgnoreTimerWork:
		k.kind = ignoredWork
	default:
		c.countWork(k)
	}
}

// hasOrigin reports whether a timer or a watch has produced the current message. In a callback,
// that is the message whose handler started the work.
func (c *cell) hasOrigin() bool { return c.x != nil && c.x.origin != nil }

// countWork counts the work whose callback is k as accepted work.
func (c *cell) countWork(k *continuation) {
	k.kind = requestWork
	if c.hasOrigin() {
		c.spendOrigin()
		k.kind = timerWork
	}
	if c.isMoving() && !k.await {
		c.x.drain.workBegan = c.sys.clock.Now()
		if (direct{}).TraitsOf(c.msg).ReadOnly {
			k.kind = readWork
		}
	}
	if !c.accepted.start(k.kind) {
		k.kind = ignoredWork
	}
	c.status.setWorking(true)
}

// awaits reports whether a call of [Await] is unfinished, so that messages must wait.
func (c *cell) awaits() bool { return c.x != nil && c.x.awaits > 0 }
