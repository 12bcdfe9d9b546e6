package actor

// Offer is [Ref.TellFrom] that never waits: a full [Mailbox] with BlockSender refuses the
// message at once, with [ErrMailboxFull]. It is for code that runs on the turn of the receiver,
// for which no room appears while it waits.
func (r Ref[M]) Offer(msg M, sender Addressable) error {
	if r.p == nil {
		return ErrNoRecipient
	}
	env := envelope{msg: msg, from: processOf(sender)}
	return offerTo(r.p.t, env)
}

// offerTo follows paths, adapters and routers to the mailbox behind them.
func offerTo(to target, env envelope) error {
	switch t := to.(type) {
	case *cell:
		if t.mailbox.special != nil && t.mailbox.special.Overflow == BlockSender {
			return t.offer(env)
		}
	case *pathTarget:
		return offerTo(t.find(), env)
	case *adapter:
		return offerTo(t.owner, t.wrap(env))
	case *virtualTarget:
		if t.pickingHandler != nil {
			msg, trace := traceOf(env.msg)
			if picked, what, ok := t.pickingHandler.Pick(msg); ok && picked.p != nil {
				return offerTo(picked.p.t, envelope{msg: WithTrace(what, trace), from: env.from})
			}
		}
	}
	return to.deliver(env)
}

// offer is deliver for a mailbox with BlockSender, without the wait.
func (c *cell) offer(env envelope) (err error) {
	if c.sys.observer != nil {
		if env, err = c.sys.observe(&c.process, env); err != nil {
			c.drop(env, DropEncode)
			return err
		}
	}
	if err = c.mailbox.push(env, c.spec.mailboxMax); err != nil {
		c.drop(env, reasonOf(err))
		return err
	}
	c.wake(held, nil)
	return nil
}
