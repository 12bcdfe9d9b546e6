package actor

// deliver puts a user message into the mailbox and schedules a turn if necessary.
func (c *cell) deliver(env envelope) error {
	noteQueued(env.from)
	return c.deliverFrom(env, nil)
}

// deliverFrom is deliver for a caller that has reported the message with noteQueued, if that is necessary. w is the worker that runs the
// sender's turn, or nil. If the receiver was idle, that worker queues it.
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

// deliverAll delivers several messages at once. It returns how many the actor took. The
// caller has to deliver the rest one by one: the actor has stopped, its mailbox is full or
// of a special kind, or an observer has to see each message.
func (c *cell) deliverAll(envs []envelope) int {
	if c.sys.observer != nil || c.mailbox.special != nil {
		return 0
	}
	c.timeArrival()
	if len(envs) == 1 && c.mailbox.wakeUp(envs[0]) {
		c.schedule()
		return 1
	}
	taken := c.mailbox.appendAll(envs, c.limits(c.sys.sizeOfAll(envs)))
	if taken > 0 {
		c.wake(held, nil)
	}
	return taken
}

// deliverSegment is deliverAll for a full-sized segment; see mailbox.appendSegment.
func (c *cell) deliverSegment(segment []envelope) (taken int, other []envelope) {
	if c.sys.observer != nil || c.mailbox.special != nil {
		return 0, nil
	}
	c.timeArrival()
	taken, other = c.mailbox.appendSegment(segment, c.limits(c.sys.sizeOfAll(segment)))
	if taken > 0 {
		c.wake(held, nil)
	}
	return taken, other
}

// begin takes a message that the actor sends itself while it starts, and reports whether it has dealt with the message.
// Such messages have often waited for the start in a buffer, so the account has admitted them before.
func (c *cell) begin(env envelope) bool {
	if c.mailbox.beginWith(env) {
		return true
	}
	if !c.sys.limited || c.sheddingOf(env) != allLimits {
		return false
	}
	_ = c.offer(env, (*cell).pushAdmitted) // a drop has been counted
	return true
}

// accept puts a user message into the mailbox, or makes it a dead letter.
func (c *cell) accept(env envelope, size int64, w *worker) error {
	if size > 0 && c.mailbox.state.Load()&counted == 0 { // rare: the buffer needs a segment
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

// push appends a message within the limits that apply to it. A full mailbox, or one short of memory (MailboxBytes), may shed a message.
func (c *cell) push(env envelope, size int64) error {
	if d := c.mailbox.special; d != nil && d.Overflow == DropOldest && c.sheddingOf(env) == noLimit {
		return c.pushUnlimited(env, size) // where it can't be evicted
	}
	err := c.mailbox.push(env, c.limits(size))
	if err != ErrMailboxFull && err != errOverBudget {
		return err
	}
	switch loadshed := c.sheddingOf(env); {
	case loadshed == noLimit:
		return c.pushUnlimited(env, size)
	case err == errOverBudget && loadshed == countLimit:
		return c.pushAdmitted(env, size)
	}
	return err
}

// pushAdmitted appends a message within the bound of the mailbox, even if the account has no room.
func (c *cell) pushAdmitted(env envelope, size int64) error {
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

// deliverSelf puts a message of the runtime behind the messages in the mailbox, even if
// that is full.
func (c *cell) deliverSelf(env envelope) {
	if c.mailbox.pushOwn(env) == nil {
		c.wake(held, nil)
	}
}

func (c *cell) signal(s signal) { c.signalFrom(s, nil) }

// signalFrom is signal for a sender whose turn w runs.
func (c *cell) signalFrom(s signal, w *worker) {
	if s.kind == signalStop && !c.needsStopSender() {
		s.from = nil
	}
	if !c.signals.push(s) {
		answerDead(s)
		return
	}
	c.wake(0, w)
	w.sent()
}

// answerDead answers a signal to a cell that has stopped or never existed.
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

// wake schedules c, unless it is scheduled already or has one of the flags in not. w is
// the worker that runs the sender's turn, or nil.
func (c *cell) wake(not uint64, w *worker) {
	if c.mailbox.makeDue(not) {
		c.scheduleBy(w)
	}
}

// scheduleBy schedules c, which must be idle. Worker w queues it if both belong to the
// same system.
func (c *cell) scheduleBy(w *worker) {
	if w == nil || w.p != c.sys.own || c.spec.inLane() {
		c.schedule()
		return
	}
	w.push(c)
}

// scheduleLast schedules c again, behind other cells.
func (c *cell) scheduleLast(w *worker) {
	if w == nil || c.spec.inLane() {
		c.schedule()
		return
	}
	w.pushLast(c)
}

// schedule queues c in its lane if it has one, otherwise with the executor.
func (c *cell) schedule() {
	if c.spec.inLane() && c.x.lane != nil {
		c.x.lane.push(c)
		return
	}
	c.sys.exec.Schedule(c)
}
