package actor

import (
	"errors"

	"github.com/troupe-go/troupe/internal/base/overload"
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

	unstashed int  // messages at the front of the mailbox that come from the stash
	backlog   int  // messages behind those that were in the mailbox when the actor began to stash
	partly    bool // the latest of them come from Unstash, and the actor counts on getting that many
	admitted  bool // the stash takes the current message even if the account is full
}

func (c *cell) ownLoad() *load {
	if c.extras().load == nil {
		c.x.load = &load{}
	}
	return c.x.load
}

// begin is called when a message has left the mailbox to be handled. l may be nil.
func (l *load) begin() {
	if l == nil {
		return
	}
	if l.admitted = l.unstashed > 0 || l.backlog > 0; l.unstashed > 0 {
		l.unstashed--
	} else if l.backlog > 0 {
		l.backlog--
	}
}

var errShed = errors.New("the actor gets more requests than it can answer in time, and hasn't handled this request")

// sheds refuses a message that has left the mailbox, if it is an ask that the overloaded actor shouldn't handle.
func (c *cell) sheds(env envelope) bool {
	var shedder *overload.Shedder
	outside := 0 // messages that wait outside the mailbox
	if c.x != nil {
		if outside = len(c.x.stash); c.x.load != nil {
			shedder = c.x.load.shedder
		}
	}
	outside += c.sharedBacklog()
	scope := askScopeOf(env.from)
	if shedder == nil && (scope == nil || outside == 0 && !c.mailbox.any()) {
		return false
	}
	now := c.sys.clock.Now()
	var ask overload.Ask
	if scope != nil {
		ask = overload.Ask{Timeout: scope.timeLimit, Left: scope.deadline.Sub(now)}
	}
	if shedder == nil {
		if ask.IsPrompt() {
			return false
		}
		shedder = &overload.Shedder{}
		c.ownLoad().shedder = shedder
	}
	behind := outside > 0 || c.mailbox.any()
	if scope == nil || c.admissionOf(env) != allLimits {
		shedder.Other(now, behind)
	} else if ask.Behind = c.mailbox.length() + outside; shedder.Refuses(now, ask) {
		c.dropBecause(env, DropOverloaded, errShed)
		c.replaceUnstashed()
		return true
	}
	if !behind && shedder.IsOver(now) {
		c.x.load.shedder = nil
	}
	return false
}

// replaceUnstashed takes another message from the stash if the refused message came from Unstash. Otherwise an actor
// that unstashes one message at a time would never get to the rest.
func (c *cell) replaceUnstashed() {
	l := c.x.load
	unstashed := l.unstashed > 0
	if l.begin(); !unstashed || !l.partly || len(c.x.stash) == 0 {
		return
	}
	front := c.takeFront(l.unstashed)
	c.unstash(append(front, c.takeOldestStashed(1)...))
}
