package actor

import (
	gates "github.com/troupe-go/troupe/internal/base/admission"
	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
)

// Run is one turn: signals first, then messages, then signals again. Only the executor
// calls it.
func (c *cell) Run() {
	if c.sys.observer != nil {
		c.x.turnOn.Store(c.runner())
	}
	if c.sys.labels {
		defer c.profiled()()
	}
	if c.spec.consumer != nil {
		c.spec.consumer.Busy()
	}
	defer c.endTurn()
	if c.phase == starting {
		c.start()
	}
	for budget := c.sys.turnMax; ; {
		if c.signalled() {
			c.mailbox.count(c.handled)
			c.handled = 0
			c.handleSignals()
		}
		if !c.receptive() || budget <= 0 || !c.mailbox.any() {
			return
		}
		budget -= c.batch(budget)
		if c.worker.exhausted() {
			return
		}
	}
}

// signalled reports whether there are signals to handle. Most turns have none.
func (c *cell) signalled() bool {
	return c.signals.waiting() || c.x != nil && c.x.unhandled != nil
}

// handleSignals handles the waiting signals. If a hook ends the goroutine, the signals
// after that one wait for the next turn.
func (c *cell) handleSignals() {
	var left *waitingSignal
	if c.x != nil && c.x.unhandled != nil {
		left, c.x.unhandled = c.x.unhandled, nil
	} else {
		left = c.signals.take()
	}
	defer func() {
		switch {
		case left == nil:
		case c.phase == stopped:
			answerAllDead(left)
		default:
			c.extras().unhandled = left
		}
	}()
	for left != nil {
		s := left.signal
		left = left.next
		c.handle(s)
	}
}

// active reports whether the actor is running and no ancestor is suspended.
func (c *cell) active() bool { return c.phase == running && c.suspends == 0 }

// receptive reports whether the actor may handle messages.
func (c *cell) receptive() bool { return c.active() && c.awaiting == 0 }

// endTurn makes the cell idle, or schedules another turn.
func (c *cell) endTurn() {
	if c.spec.consumer != nil {
		c.reportIdle()
	}
	if c.sys.observer != nil { // before the next turn can begin, on another goroutine
		c.x.turnOn.Store(0)
	}
	w, handled := c.worker, c.handled
	c.handled = 0
	if w != nil && c.mailbox.buffer.Load() != nil {
		if period := uint16(w.p.monitor.period.Load()); period != c.mailbox.trimmed {
			c.mailbox.trim(period)
		}
	}
	switch {
	case c.phase == stopped: // no turn follows
		c.mailbox.count(handled)
	case c.x != nil && c.x.unhandled != nil:
		c.mailbox.count(handled)
		c.scheduleLast(w)
	case !c.mailbox.settle(c.receptive(), handled):
		c.scheduleLast(w)
	case c.signals.waiting() && c.mailbox.makeDue(0): // came before the turn was over
		c.scheduleLast(w)
	}
}

// batch handles up to budget messages. It ends early when the mailbox is empty, a signal
// arrives, a handler fails or the turn has sent too much. One deferred call covers all
// messages.
func (c *cell) batch(budget int) (handled int) {
	done := false
	defer func() {
		c.detached = false
		if !done {
			err := recovered(recover())
			if c.x != nil {
				c.x.timers.rearm()
			}
			c.failed(err)
			c.extras().endMessage()
		}
		c.msg, c.from = c.arrive(nil), nil
		c.handled += uint32(handled)
	}()
	for handled < budget && c.receptive() && !c.signals.waiting() {
		env, ok := c.mailbox.pop()
		if !ok {
			break
		}
		handled++
		if !c.spec.shedAsks || !c.consumesUnderLoad(env) {
			c.one(env)
		}
		if c.worker.exhausted() {
			break
		}
	}
	done = true
	return handled
}

func (c *cell) one(env envelope) {
	if c.x != nil {
		var ok bool
		if env, ok = c.unwrap(env); !ok {
			return
		}
	}
	switch env.msg.(type) {
	case PoisonPill:
		if !c.guards() && !c.passesPill() {
			c.beginStop()
			return
		}
	case lifecycle.Drain:
		c.drain(env.msg.(lifecycle.Drain))
		return
	case Kill:
		if !c.guards() {
			if c.spec.mailboxMax > 0 {
				c.mailbox.ownGone()
			}
			c.from = nil // of the message before
			c.failed(ErrKilled)
			return
		}
	case Identify:
		c.identify(env)
		return
	case *traced, *coalesced: // the actor's first such message, which only unwrap can open
		c.extras()
		c.one(env)
		return
	}
	c.msg, c.from = env.msg, env.from
	ctx := &c.ctx
	a := askScopeOf(env.from)
	if a != nil {
		a.custody.Apply(askstate.Handle, c.asHandler())
		ctx, c.response = c.contextOf(a, env.from), 0
	}
	if c.x == nil {
		c.actor.Receive(ctx)
	} else {
		c.behave(ctx)
	}
	c.detached = false
	if a != nil && a.slot.IsObserved() && c.awaiting == 0 {
		c.noteWait(gates.InActor)
	}
	if a != nil && !c.status.hasServed() {
		c.noteHandled()
	}
	if a != nil && !c.response.has(responded) && !c.failing() {
		c.noteUnanswered(a, env)
	} else if a != nil {
		c.endForward()
	}
	if c.x != nil {
		c.finishMessage(env.msg)
	}
}

// behave handles the current message of an actor with extras, which may have a trace, metadata or another
// behaviour than Receive.
func (c *cell) behave(ctx *Context) {
	if c.x.carried.Metadata != "" {
		ctx = c.withMetadata(ctx)
	}
	if c.x.carried.Trace != "" {
		ctx = c.follow(ctx)
	}
	if c.x.become != nil {
		c.x.become(ctx)
	} else {
		c.actor.Receive(ctx)
	}
}

// finishMessage does what is due after a handler of an actor with extras has returned.
func (c *cell) finishMessage(msg any) {
	x := c.x
	if x.failure != nil {
		c.failed(x.failure)
	}
	if x.span != nil {
		c.unfollow(nil)
	}
	if x.idle.after > 0 {
		x.idle.touch(c, msg)
	}
	x.timers.rearm()
	x.endMessage()
	x.releaseAnswered()
	if x.drain != nil {
		c.continueDrain()
	}
}

// failing reports whether the running handler has failed without a panic.
func (c *cell) failing() bool { return c.x != nil && c.x.failure != nil }

// takeFailure returns and clears the error of the running handler.
func (c *cell) takeFailure() (err error) {
	if c.x != nil {
		err, c.x.failure = c.x.failure, nil
	}
	return err
}

// unwrap turns an entry of the mailbox into the message that the actor handles. It
// returns false if the entry is obsolete, such as the tick of a cancelled timer.
func (c *cell) unwrap(env envelope) (envelope, bool) {
	c.x.endMessage()
	c.x.load.begin()
	c.from = nil // a failure in here isn't one of the message before
	env.msg = c.arrive(env.msg)
	switch m := env.msg.(type) {
	case *timer:
		c.mailbox.ownGone()
		return c.unwrapOwn(m.tick(c))
	case *stashedOwn:
		return c.unwrapOwn(m.due(c, env.from))
	case *idleTick:
		c.mailbox.ownGone()
		return c.unwrapOwn(m.tick(c))
	case *terminatedNote:
		c.mailbox.ownGone()
		return c.unwrapOwn(c.terminatedDue(m))
	case *coalesced:
		return c.unwrap(envelope{msg: c.sys.notices.take(m), from: env.from})
	case *adapted:
		return m.due(c, env)
	}
	if c.x.done {
		c.unmarkDone(env)
	}
	if c.sys.observer != nil { // saves the call
		c.observeHandling(env, false)
	}
	return env, true
}

// unwrapOwn is unwrap for entries that the runtime put into the mailbox.
func (c *cell) unwrapOwn(env envelope, ok bool) (envelope, bool) {
	if ok {
		c.observeHandling(env, true)
	}
	return env, ok
}
