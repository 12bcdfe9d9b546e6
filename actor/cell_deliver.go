package actor

import "github.com/troupe-go/troupe/internal/messaging/asks"

// deliver puts a user message into the mailbox and schedules a turn if necessary.
func (c *cell) deliver(env envelope) error {
	noteQueued(env.from)
	return c.deliverFrom(env, nil)
}

// deliverFrom puts env into the mailbox, and schedules the actor if it was idle. If the sender may
// be an ask, the caller must have called noteQueued. w is the worker that runs the sender's turn,
// or nil; the actor is scheduled on that worker.
func (c *cell) deliverFrom(env envelope, w *worker) (err error) {
	if c.mailbox.wakeUp(env) {
		c.scheduleBy(w)
		w.sent()
		return nil
	}
	size := c.shape.Load().FixedSizeOf(env.msg)
	if size == 0 {
		size = c.sizeOf(env.msg)
	}
	if !c.mailbox.pushFast(env, size, c.sys.account) {
		err = c.accept(env, size, w)
	}
	if err == nil && c.mailbox.makeDue(held) {
		c.scheduleBy(w)
	}
	w.sent()
	return err
}

// deliverAll appends envs to the mailbox in one step, and returns how many messages were accepted.
// The caller must deliver the rest one by one. That is necessary if the actor has stopped, its
// mailbox is full or a priority queue, or an observer must see each message.
func (c *cell) deliverAll(envs []envelope) int {
	if c.sys.observer != nil || c.mailbox.special != nil {
		return 0
	}
	c.timeArrival()
	trackAll(envs, asks.Enqueue)
	if len(envs) == 1 && c.mailbox.wakeUp(envs[0]) {
		c.schedule()
		return 1
	}
	taken := c.mailbox.appendAll(envs, c.limits(c.sys.sizeOfAll(envs)))
	c.finishDelivery(envs, taken)
	return taken
}

// deliverSegment appends the messages in the slice segment to the mailbox in one step, and returns
// how many were accepted; the caller must deliver the rest one by one. The mailbox may keep the
// slice instead of copying it. The result other is then an empty replacement slice for the caller.
func (c *cell) deliverSegment(segment []envelope) (taken int, other []envelope) {
	if c.sys.observer != nil || c.mailbox.special != nil {
		return 0, nil
	}
	c.timeArrival()
	trackAll(segment, asks.Enqueue)
	taken, other = c.mailbox.appendSegment(segment, c.limits(c.sys.sizeOfAll(segment)))
	c.finishDelivery(segment, taken)
	return taken, other
}

// finishDelivery schedules the actor if its mailbox has taken envs. A mailbox takes all or none of them.
// If it has refused them, their asks learn that, because the caller now enqueues them again.
func (c *cell) finishDelivery(envs []envelope, taken int) {
	if taken > 0 {
		c.wake(held, nil)
	} else {
		trackAll(envs, asks.Dequeue)
	}
}

// begin enqueues a message that the actor sends to itself while starting. It returns false if the
// caller must deliver env in the normal way.
//
// begin doesn't enforce the limit on mailbox bytes. Such a message has often waited in a buffer for
// the actor to start, and was checked against that limit when it entered the buffer.
func (c *cell) begin(env envelope) bool {
	if c.mailbox.beginWith(env) {
		noteQueued(env.from)
		return true
	}
	if !c.sys.limited || c.limitKindOf(env) != allLimits {
		return false
	}
	_ = c.offer(env, (*cell).pushOverBudget) // a failed delivery is already a dead letter
	return true
}

// accept puts a user message into the mailbox, or makes it a dead letter.
func (c *cell) accept(env envelope, size int64, w *worker) error {
	// Infrequent: most messages take a fast path instead.
	if size > 0 && c.mailbox.state.Load()&counted == 0 {
		c.noteShape(env.msg)
	}
	if c.sys.observer != nil {
		var err error
		if env, err = c.sys.observe(&c.process, env); err != nil {
			c.drop(env, DropEncode)
			return err
		}
	}
	if (c.spec.mailboxMax > 0 || c.mailbox.special != nil) && endsActor(env.msg) {
		if err := c.mailbox.pushOwn(env); err != nil {
			c.drop(env, reasonOf(err))
			return err
		}
		return nil
	}
	c.timeArrival()
	err := c.push(env, size)
	if err == ErrMailboxFull && c.blocksSenders() {
		err = c.deliverWaiting(env, size, w)
	}
	if err != nil {
		c.drop(env, reasonOf(err))
	}
	return err
}

func (c *cell) limits(size int64) limits {
	return limits{most: c.spec.mailboxMax, account: c.sys.account, size: size}
}

// push appends env to the mailbox. It returns an error if the mailbox is closed, or if the message
// would exceed the mailbox's bound or Config.MailboxBytes and isn't exempt from that limit.
func (c *cell) push(env envelope, size int64) error {
	if d := c.mailbox.special; d != nil && d.Overflow == DropOldest && c.limitKindOf(env) == noLimit {
		return c.pushUnlimited(env, size) // into the runtime's queue, where DropOldest can't evict it
	}
	err := c.mailbox.push(env, c.limits(size))
	if err != ErrMailboxFull && err != errOverBudget {
		return err
	}
	switch kind := c.limitKindOf(env); {
	case kind == noLimit:
		return c.pushUnlimited(env, size)
	case err == errOverBudget && kind == countLimit:
		return c.pushOverBudget(env, size)
	}
	return err
}

// pushOverBudget appends env even if that exceeds the system's limit on mailbox bytes. The bound on
// the number of messages still applies.
func (c *cell) pushOverBudget(env envelope, size int64) error {
	l := c.limits(size)
	l.force = true
	return c.mailbox.push(env, l)
}

// pushUnlimited appends a message even if the mailbox is full.
func (c *cell) pushUnlimited(env envelope, size int64) error {
	if c.mailbox.special != nil {
		return c.mailbox.pushOwn(env)
	}
	return c.mailbox.push(env, limits{account: c.sys.account, size: size, force: true})
}

// deliverSelf appends one of the runtime's own messages, such as a timer tick, to the mailbox, even
// if the mailbox is full.
func (c *cell) deliverSelf(env envelope) {
	if c.mailbox.pushOwn(env) == nil {
		c.wake(held, nil)
	}
}

func (c *cell) signal(s signal) { c.signalFrom(s, nil) }

// signalFrom queues the signal s and schedules the actor. w is the worker that runs the sender's
// turn, or nil.
func (c *cell) signalFrom(s signal, w *worker) {
	if s.kind == signalStop && !c.needsStopSender() {
		// A stop without a sender can use the shared plainStop, which saves an allocation.
		s.from = nil
	}
	if !c.signals.push(s) {
		answerDead(s)
		return
	}
	c.wake(0, w)
	w.sent()
}

// answerDead handles the signal s on behalf of an actor that has stopped or never existed. It
// notifies a watcher, wakes a caller of [Inspect], or abandons a continuation.
func answerDead(s signal) {
	switch s.kind {
	case signalWatch:
		s.from.t.signal(signal{kind: signalTerminated, from: s.as})
	case signalInspect:
		s.then.msg.(*inspection).over.Open()
	case signalContinue:
		s.then.abandon()
	}
}

func answerAllDead(all *waitingSignal) {
	for ; all != nil; all = all.next {
		answerDead(all.signal)
	}
}

// wake schedules a turn of c, unless one is already scheduled or running. The parameter named not
// is a mask of mailbox flags, any of which also prevents the turn. w is the worker that runs the
// sender's turn, or nil.
func (c *cell) wake(not uint64, w *worker) {
	if c.mailbox.makeDue(not) {
		c.scheduleBy(w)
	}
}

// scheduleBy queues a turn of c, which must not be queued already. It uses the local queue of the
// worker w if possible: w isn't nil and belongs to the same system, and c is neither Dedicated nor
// Pinned.
func (c *cell) scheduleBy(w *worker) {
	if w == nil || w.p != c.sys.own || c.spec.inBulkhead() {
		c.schedule()
		return
	}
	w.push(c)
}

// scheduleLast schedules c again, behind other cells.
func (c *cell) scheduleLast(w *worker) {
	if w == nil || c.spec.inBulkhead() {
		c.schedule()
		return
	}
	w.pushLast(c)
}

// schedule queues a turn of c: on its [bulkhead] if the actor is Dedicated or Pinned, and otherwise
// with the system's executor.
func (c *cell) schedule() {
	if c.spec.inBulkhead() && c.x.bulkhead != nil {
		c.x.bulkhead.push(c)
		return
	}
	c.sys.exec.Schedule(c)
}
