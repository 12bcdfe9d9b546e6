package actor

import (
	"time"

	"github.com/troupe-go/troupe/internal/base/overload"
)

// Offer is [Ref.TellFrom] that never waits: a full [Mailbox] with BlockSender refuses the
// message at once, with [ErrMailboxFull]. It is for code that runs on the turn of the receiver,
// for which no room appears while it waits.
func (r Ref[M]) Offer(msg M, sender Addressable) error {
	if r.p == nil {
		return ErrNoRecipient
	}
	env := envelope{msg: msg, from: processOf(sender)}
	if n, ok := env.msg.(overload.Notice); ok {
		return notify(r.p.t, envelope{msg: n.Msg, from: env.from}, n.Key)
	}
	if a, ok := env.msg.(overload.Admitted); ok {
		env.msg = a.Msg
		if c, local := r.p.t.(*cell); local && !c.blocksSenders() && c.admissionOf(env) == allLimits {
			return c.offer(env, (*cell).pushAdmitted)
		}
		return r.p.t.deliver(env)
	}
	return offerTo(r.p.t, env)
}

// offerTo follows paths, adapters and virtual refs to the mailbox behind them.
func offerTo(to target, env envelope) error {
	switch t := to.(type) {
	case *cell:
		if t.blocksSenders() && !endsActor(env.msg) {
			return t.offer(env, (*cell).push)
		}
		return t.deliver(env)
	case *pathTarget:
		return offerTo(t.find(), env)
	case *adapter:
		return offerTo(t.owner, t.wrap(env))
	case *virtualTarget:
		return t.offer(env)
	}
	return to.deliver(env)
}

// offerHandler is a [Handler] of Troupe's own that passes messages to mailboxes which may block senders.
type offerHandler interface {
	// DeliverAtOnce is Deliver that doesn't wait for such a mailbox. trace may be empty.
	DeliverAtOnce(msg any, from PID, trace Trace) error
}

// offer is deliver for a sender that serves other recipients too, such as a connection or a topic. A
// program's handler that panics or ends its goroutine loses only this message.
func (t *virtualTarget) offer(env envelope) error {
	msg, trace := traceOf(env.msg)
	if t.pickingHandler != nil {
		if picked, what, ok := t.pickingHandler.Pick(msg); ok && picked.p != nil {
			return offerTo(picked.p.t, envelope{msg: WithTrace(what, trace), from: env.from})
		}
	}
	if h, ok := t.handler.(offerHandler); ok {
		return h.DeliverAtOnce(msg, PID{p: env.from}, trace)
	}
	if t.sys.own == nil { // other executors decide on which goroutine code runs
		return t.deliver(env)
	}
	return t.deliverIsolated(env)
}

func (t *virtualTarget) deliverIsolated(env envelope) (err error) {
	failure := isolated(func() { err = t.deliver(env) })
	if failure == nil {
		return err
	}
	t.sys.logCallback("Handler.Deliver", failure)
	t.sys.dropBecause(PID{p: &t.process}, env.msg, PID{p: env.from}, DropRefused, failure)
	return failure
}

func (c *cell) blocksSenders() bool {
	return c.mailbox.special != nil && c.mailbox.special.Overflow == BlockSender
}

// mailboxRoom is the lifecycle.Room of a cell that blocks senders.
type mailboxRoom struct{ c *cell }

func (r mailboxRoom) IsFull() bool {
	q := r.c.mailbox.special
	q.mu.Lock()
	defer q.mu.Unlock()
	return !q.closed && q.Max > 0 && len(q.ranked)+len(q.front) >= q.Max
}

func (r mailboxRoom) Admit(all bool) {
	q := r.c.mailbox.special
	q.mu.Lock()
	defer q.mu.Unlock()
	q.admitting = all
}

func (r mailboxRoom) Await(since time.Time) bool {
	return r.c.awaitRoom(since.Add(r.c.mailbox.special.Wait), false, nil)
}

// offer is deliver without the wait for a mailbox with BlockSender. push appends the message.
func (c *cell) offer(env envelope, push func(*cell, envelope, int64) error) (err error) {
	size := c.sys.sizeOf(env.msg)
	if c.sys.observer != nil {
		if env, err = c.sys.observe(&c.process, env); err != nil {
			c.drop(env, DropEncode)
			return err
		}
	}
	c.timeArrival()
	if err = push(c, env, size); err != nil {
		c.drop(env, reasonOf(err))
		return err
	}
	c.wake(held, nil)
	return nil
}
