package actor

import (
	"fmt"
	"iter"
	"slices"

	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/wire"
)

// Stash puts the message being handled aside until [Context.UnstashAll]. If the stash already holds
// [StashMax] messages, or its share of Config.MailboxBytes, it returns [ErrStashFull] and the
// message becomes a dead letter. If the message is already in the stash, it returns [ErrStashed]
// and does nothing.
//
// If the handler fails after the call, the message isn't delivered again: it becomes a dead
// letter with the reason [DropDiscarded]. A stashed tick, [Terminated] or [ReceiveTimeout] stays
// pending, and disappears when its timer, watch or timeout is cancelled.
func (c *Context) Stash() error {
	c.onTurn()
	cell, x := c.cell, c.cell.extras()
	if x.stashedAt != notStashed {
		return ErrStashed
	}
	cell.response |= responded
	cell.releaseRequest() // the handling is postponed
	notePassedOn(cell.from)
	full := len(x.stash) >= cell.spec.stashMax
	overBudget := !full && !cell.chargeStash()
	if cell.sys.observer != nil && (full || x.origin == nil) {
		cell.sys.act(activity{Kind: handle.ActivityStashed, Actor: c.Self(), Other: PID{p: cell.from}, Message: cell.msg})
	}
	if full {
		cell.drop(envelope{msg: c.carry(cell.msg), from: cell.from}, DropStashFull)
		return ErrStashFull
	}
	if overBudget {
		cell.drop(envelope{msg: c.carry(cell.msg), from: cell.from}, DropOverBudget)
		return fmt.Errorf("%w: %w", ErrStashFull, errOverBudget)
	}
	if x.origin != nil && !x.origin.restore(cell) {
		x.stashedAt = discarded
		return nil
	}
	if l := x.load; x.stash == nil && l != nil && l.unstashed > 0 {
		// The actor stashes again while unstashed messages wait. They will probably follow, so
		// allocate for them at once instead of growing the stash step by step.
		x.stash = make([]envelope, 0, min(l.unstashed+2, maxSegment))
	}
	x.stash, x.stashedAt = append(x.stash, envelope{msg: cell.saved(), from: cell.from}), inStash
	cell.countStashed(1)
	return nil
}

// chargeStash counts the current message against the stash's share of Config.MailboxBytes, and
// reports whether it fits. Messages that were already in the mailbox when the actor began to stash
// always fit, because moving them needs no additional memory.
func (c *cell) chargeStash() bool {
	if c.x.origin != nil || !c.sys.limited {
		return true
	}
	size, l := c.sizeOf(c.msg), c.ownLoad()
	if len(c.x.stash) == 0 && !l.exempt && l.backlog == 0 {
		l.backlog = c.mailbox.charged()
		l.exempt = l.backlog > 0
	}
	if c.sys.account.TakeFor(&l.stash, size, c.msg, size) {
		return true
	}
	own := l.exempt || c.limitKindOf(envelope{msg: c.msg, from: c.from}) != allLimits
	if own {
		c.sys.account.Force(&l.stash, size)
	}
	return own
}

// unstashed records that n messages have left the stash. Individual sizes aren't stored, so it
// releases a proportional share of the stash's bytes.
func (c *cell) unstashed(n int) {
	c.countStashed(-n)
	if c.x.load == nil || n == 0 {
		return
	}
	held := c.x.load.stash.Held()
	if left := len(c.x.stash); left > 0 {
		held = held / int64(left+n) * int64(n)
	}
	c.sys.account.Release(&c.x.load.stash, held)
}

// Unstash moves the n oldest messages of the stash to the front of the mailbox, in the
// order in which they were stashed.
func (c *Context) Unstash(n int) {
	c.onTurn()
	switch x := c.cell.x; {
	case x == nil || n <= 0:
	case n >= len(x.stash):
		c.UnstashAll()
	default:
		c.cell.unstash(c.cell.takeOldestStashed(n))
	}
	if x := c.cell.x; x != nil && x.load != nil && n > 0 {
		x.load.partly = len(x.stash) > 0
	}
}

func (c *cell) takeOldestStashed(n int) []envelope {
	oldest := slices.Clone(c.x.stash[:n])
	// Shifting the rest would take quadratic time to unstash all messages one by one.
	clear(c.x.stash[:n])
	c.x.stash = c.x.stash[n:]
	c.unstashed(n)
	return oldest
}

// unstash puts messages of the stash in front of the mailbox.
func (c *cell) unstash(envs []envelope) {
	if c.sys.limited || c.spec.shedAsks || c.isMoving() {
		c.ownLoad().unstashed += len(envs)
	}
	c.mailbox.prepend(envs, c.sys)
}

// takeFront removes and returns the first n messages of the mailbox, which must have at least n.
func (c *cell) takeFront(n int) []envelope {
	front := make([]envelope, n)
	for i := range front {
		front[i], _ = c.mailbox.pop()
	}
	if l := c.x.load; l != nil {
		l.unstashed = max(l.unstashed-n, 0)
	}
	return front
}

// StashFull reports whether the stash is too full to accept the message being handled.
func (c *Context) StashFull() bool {
	cell := c.cell
	if full := c.Stashed() >= cell.spec.stashMax; full || !cell.sys.limited {
		return full
	}
	before := cell.ownLoad().stash.Held()
	fits := cell.chargeStash()
	cell.sys.account.Release(&cell.x.load.stash, cell.x.load.stash.Held()-before)
	cell.x.load.exempt = fits // keep the answer valid even if other queues fill up before Stash
	return !fits
}

// UnstashAll moves all messages of the stash to the front of the mailbox, in the order in
// which they were stashed. A restart does the same.
func (c *Context) UnstashAll() {
	c.onTurn()
	if all := c.cell.takeStash(); len(all) > 0 {
		c.cell.unstash(all)
		if l := c.cell.x.load; l != nil {
			l.partly = false
		}
		if x := c.cell.x; x.stashedAt == inStash {
			x.stashedAt = stashPlace(len(all))
		}
	}
}

// Stashed returns the number of messages in the stash.
func (c *Context) Stashed() int {
	c.onTurn()
	if c.cell.x == nil {
		return 0
	}
	return len(c.cell.x.stash)
}

// StashedMessages yields the messages in the stash, oldest first. Don't stash or unstash
// during the iteration.
func (c *Context) StashedMessages() iter.Seq[any] {
	return func(yield func(any) bool) {
		if c.cell.x == nil {
			return
		}
		for i := 0; i < len(c.cell.x.stash); i++ { // cancelling a timer may shorten it
			msg := untraced(c.cell.x.stash[i].msg)
			if own, ok := msg.(*stashedOwn); ok {
				msg = own.msg
			}
			if !yield(msg) {
				return
			}
		}
	}
}

// DiscardStash empties the stash. Its messages become dead letters with the reason
// [DropDiscarded]; ticks of timers, [Terminated] and [ReceiveTimeout] just disappear.
func (c *Context) DiscardStash() {
	c.onTurn()
	if x := c.cell.x; x != nil && x.stashedAt == inStash {
		x.stashedAt = discarded
	}
	for _, env := range c.cell.takeStash() {
		c.cell.discard(env, nil)
	}
}

// stashPlace records whether the message being handled has been stashed, and where it is now. A
// positive value means that the same handler has also unstashed the message, and is its position in
// the mailbox, counted from 1.
type stashPlace int32

const (
	notStashed stashPlace = -iota
	inStash               // the current message is the last one in the stash
	discarded
)

// origin is the timer, watch or receive timeout that has produced a message.
type origin interface {
	// restore marks the message of the timer, watch or receive timeout as not yet delivered,
	// because the actor is stashing it. It returns false if the timer, watch or timeout has been
	// cancelled.
	restore(c *cell) bool
	// consume is called when the message leaves the stash permanently. It returns false if the
	// origin has been cancelled.
	consume(c *cell) bool
}

// stashedOwn wraps a stashed timer tick, Terminated or ReceiveTimeout. It remembers the message's
// origin, so that the message can be dropped if the timer or watch is cancelled.
type stashedOwn struct {
	origin  origin
	msg     any
	carried wire.Carried
}

// due unwraps the unstashed message when it is taken from the mailbox. It returns false if the
// timer or watch has been cancelled in the meantime.
func (s *stashedOwn) due(c *cell, from *process) (envelope, bool) {
	if !s.origin.consume(c) {
		return envelope{}, false
	}
	c.x.origin, c.x.carried = s.origin, s.carried
	return envelope{msg: s.msg, from: from}, true
}

// saved returns the current message in a form that can be handled in a later turn. The result
// includes the message's trace, and the timer, watch or receive timeout that produced it, if any.
func (c *cell) saved() any {
	if x := c.x; x != nil && x.origin != nil {
		return &stashedOwn{origin: x.origin, msg: c.msg, carried: x.carried}
	}
	return c.ctx.carry(c.msg)
}

// endMessage clears the per-message state after a message has been handled: which timer, watch or
// receive timeout produced the message, and whether it was stashed.
func (x *extras) endMessage() { x.origin, x.stashedAt = nil, notStashed }

func (c *cell) takeStash() (all []envelope) {
	if c.x != nil && c.x.rare != nil {
		c.x.rare.stashIsBrief = false
	}
	if c.x != nil && len(c.x.stash) > 0 {
		all, c.x.stash = c.x.stash, nil
		c.unstashed(len(all))
	}
	return all
}

// purgeStash removes the stashed messages of the timers and watches for which cancelled returns
// true, so that Stashed and Unstash don't count them. Messages that are already back in the mailbox
// are skipped when they are dequeued.
func (c *cell) purgeStash(cancelled func(origin) bool) {
	x := c.x
	obsolete := func(env envelope) bool {
		own, ok := env.msg.(*stashedOwn)
		return ok && cancelled(own.origin)
	}
	before := len(x.stash)
	if x.stashedAt == inStash && before > 0 && obsolete(x.stash[before-1]) {
		x.stashedAt = discarded
	}
	x.stash = slices.DeleteFunc(x.stash, obsolete)
	c.countStashed(len(x.stash) - before)
	// Purged ticks weren't charged, so release bytes only once the stash is empty.
	if len(x.stash) == 0 && x.load != nil {
		c.sys.account.Release(&x.load.stash, x.load.stash.Held())
	}
}

// discard turns env, a message that was taken from the stash, into a dead letter with the given
// cause, which may be nil. A timer tick, Terminated or ReceiveTimeout is dropped silently instead.
func (c *cell) discard(env envelope, cause error) {
	if own, ok := env.msg.(*stashedOwn); ok {
		own.origin.consume(c)
		return
	}
	c.dropBecause(env, DropDiscarded, cause)
}

// withdrawStashed discards the message of a handler that has stashed it and then failed.
// Otherwise every restart would deliver the message again.
func (c *cell) withdrawStashed(cause error) {
	x := c.x
	if x == nil {
		return
	}
	at := x.stashedAt
	x.stashedAt = notStashed
	switch {
	case at == inStash && len(x.stash) > 0:
		last := len(x.stash) - 1
		env := x.stash[last]
		x.stash = slices.Delete(x.stash, last, last+1)
		c.unstashed(1)
		c.discard(env, cause)
	case at > 0:
		front := c.takeFront(int(at))
		if at > 1 {
			c.unstash(front[:at-1])
		}
		c.discard(front[at-1], cause)
	}
}
