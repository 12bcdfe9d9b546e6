package actor

import (
	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	gates "github.com/troupe-go/troupe/internal/base/loadshed"
	"github.com/troupe-go/troupe/internal/wire"
)

// Run is one turn: signals first, then messages, then signals again. Only the executor
// calls it.
func (c *cell) Run() {
	if c.status.isInstrumented() {
		c.reportTurn()
		if c.sys.labels {
			defer c.profiled()()
		}
	}
	var batched int // messages of the running batch
	defer c.endTurn(&batched)
	if c.phase == starting {
		c.start()
	}
	for budget := c.sys.turnMax; ; {
		if c.signalled() {
			c.mailbox.count(c.handled)
			c.handled = 0
			c.handleSignals()
			if c.signals.waiting() { // further signals also come before messages
				if !c.receptive() || budget <= 0 || !c.mailbox.any() {
					return
				}
				continue
			}
		}
		if !c.receptive() || budget <= 0 {
			return
		}
		more := c.batch(budget, &batched)
		budget -= batched
		c.endBatch(&batched)
		if !more {
			return
		}
	}
}

// reportTurn tells the observer and the consumer that a turn begins.
func (c *cell) reportTurn() {
	if c.sys.observer != nil {
		c.x.turnOn.Store(c.runner())
	}
	if c.spec.consumer != nil {
		c.spec.consumer.Busy()
	}
}

// reportEndOfTurn is the counterpart of reportTurn. The caller hasn't yet permitted the next turn, which may run on another goroutine.
func (c *cell) reportEndOfTurn() {
	if c.spec.consumer != nil {
		c.reportIdle()
	}
	if c.sys.observer != nil {
		c.x.turnOn.Store(0)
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

// endTurn makes the cell idle, or schedules another turn. It is the one deferred call for all messages of a turn: if a batch is still
// running, then a handler has panicked or ended its goroutine.
func (c *cell) endTurn(batched *int) {
	if *batched > 0 {
		c.abortBatch(recovered(recover()), batched)
		return
	}
	if c.status.isInstrumented() {
		c.reportEndOfTurn()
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

// batch handles up to budget messages, and counts them in batched. It reports true if it has ended for the budget, a signal or a failure,
// and false if the mailbox is empty or the turn has sent too much.
func (c *cell) batch(budget int, batched *int) (more bool) {
	for {
		env, ok := c.mailbox.pop()
		if !ok {
			return false
		}
		*batched++
		if !c.spec.shedAsks || !c.consumesUnderLoad(env) {
			c.one(env)
		}
		if c.worker.exhausted() {
			return false
		}
		if *batched >= budget || !c.receptive() || c.signals.waiting() {
			return true
		}
	}
}

// endBatch forgets the last message of a batch.
func (c *cell) endBatch(batched *int) {
	c.detached = false
	c.msg, c.from = nil, nil
	if c.x != nil && !c.x.carried.IsZero() {
		c.x.carried = wire.Carried{}
	}
	c.handled += uint32(*batched)
	*batched = 0
}

// abortBatch ends a batch whose handler hasn't returned, and with that batch the turn.
func (c *cell) abortBatch(err error, batched *int) {
	defer c.endTurn(batched) // also if an observer ends the goroutine
	defer c.endBatch(batched)
	c.detached = false
	if c.x != nil {
		c.x.timers.rearm()
	}
	c.failed(err)
	c.extras().endMessage()
}

// one handles an entry of the mailbox.
func (c *cell) one(env envelope) {
	if c.x != nil {
		var ok bool
		if env, ok = c.unwrap(env); !ok {
			return
		}
	}
	switch env.msg.(type) {
	case PoisonPill, lifecycle.Drain, Kill, Identify, *traced, *coalesced:
		if c.consumesOwn(env) {
			return
		}
	}
	c.msg, c.from = env.msg, env.from
	if a := askScopeOf(env.from); a != nil {
		c.handleAsk(a, env)
	} else if c.x == nil {
		c.actor.Receive(&c.ctx)
	} else {
		c.behave(&c.ctx)
	}
	c.detached = false
	if c.x != nil {
		c.finishMessage(env.msg)
	}
}

// consumesOwn deals with a message that the runtime understands. It reports false if the actor has to handle the message.
func (c *cell) consumesOwn(env envelope) bool {
	switch msg := env.msg.(type) {
	case PoisonPill:
		if c.guards() || c.passesPill() {
			return false
		}
		c.beginStop()
	case lifecycle.Drain:
		c.drain(msg)
	case Kill:
		if c.guards() {
			return false
		}
		if c.spec.mailboxMax > 0 {
			c.mailbox.ownGone()
		}
		c.from = nil // of the message before
		c.failed(ErrKilled)
	case Identify:
		c.identify(env)
	case *traced, *coalesced: // the actor's first such message, which only unwrap can open
		c.extras()
		c.one(env)
	}
	return true
}

// handleAsk passes the request of an ask to the actor, and records what the handler has done about the ask.
func (c *cell) handleAsk(a *askScope, env envelope) {
	a.askRecord.Apply(askstate.Handle, c.asHandler())
	ctx := c.contextOf(a, env.from)
	c.response = 0
	if c.x == nil {
		c.actor.Receive(ctx)
	} else {
		c.behave(ctx)
	}
	if a.slot.IsObserved() && c.awaiting == 0 {
		c.noteWait(gates.InActor)
	}
	if !c.status.hasServed() {
		c.noteHandled()
	}
	if !c.response.has(responded) && !c.failing() {
		c.noteUnanswered(a, env)
	} else {
		c.endForward()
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
