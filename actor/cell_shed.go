package actor

import (
	"errors"

	"github.com/troupe-go/troupe/internal/overload"
)

// ShedAsks is the spawn option that keeps an overloaded actor useful. While messages wait behind an ask that can't be
// answered in time, the ask is refused with [ErrOverloaded] instead of handled. For as long as that overload lasts, asks
// that have waited for a tenth of their timeout are refused too, so that the others succeed. Tells are never refused, and
// the order is kept. A burst that fits its deadlines is answered in full, and a single late ask is still handled.
//
// The default is false, but true for entities, singletons and the workers of package troupe. Pass ShedAsks(false) if
// every request has to be handled, even after its asker has given up.
type ShedAsks bool

func (s ShedAsks) applySpawn(o *options) { o.shedAsks = bool(s) }

// load is what an actor needs only when it is busy.
type load struct {
	shedder *overload.Shedder // nil unless asks have waited for long
	stash   overload.Queue
}

func (c *cell) ownLoad() *load {
	if c.extras().load == nil {
		c.x.load = &load{}
	}
	return c.x.load
}

var errShed = errors.New("the actor gets more requests than it can answer in time, and hasn't handled this request")

// sheds refuses a message that has left the mailbox, if it is an ask that the overloaded actor shouldn't handle.
func (c *cell) sheds(env envelope) bool {
	var shedder *overload.Shedder
	if c.x != nil && c.x.load != nil {
		shedder = c.x.load.shedder
	}
	scope := askScopeOf(env.from)
	if scope == nil {
		if shedder != nil {
			shedder.Other(c.mailbox.any())
		}
		return false
	}
	if shedder == nil && !c.mailbox.any() {
		return false
	}
	now := c.sys.clock.Now()
	ask := overload.Ask{Timeout: scope.timeLimit, Left: scope.deadline.Sub(now)}
	if shedder == nil {
		if ask.IsPrompt() {
			return false
		}
		shedder = &overload.Shedder{}
		c.ownLoad().shedder = shedder
	}
	ask.Behind = c.mailbox.length()
	if c.admissionOf(env) != allLimits {
		shedder.Other(ask.Behind > 0)
		return false
	}
	if shedder.Refuses(now, ask) {
		c.dropBecause(env, DropOverloaded, errShed)
		return true
	}
	if ask.Behind == 0 && shedder.IsOver(now) {
		c.x.load.shedder = nil
	}
	return false
}
