package actor

import (
	"time"

	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/base/overload"
)

// Offer is [Ref.TellFrom] that never waits: a full [Mailbox] with BlockSender refuses the
// message at once, with [ErrMailboxFull]. It is for code that runs on the turn of the receiver,
// for which no room appears while it waits.
func (r Ref[M]) Offer(msg M, sender Addressable) error {
	if r.p == nil {
		return ErrNoRecipient
	}
	return r.p.offer(envelope{msg: msg, from: processOf(sender)})
}

func (p *process) offer(env envelope) error {
	if n, ok := env.msg.(overload.Notice); ok {
		return notify(p.t, envelope{msg: n.Msg, from: env.from}, n.Key)
	}
	if a, ok := env.msg.(overload.Admitted); ok {
		env.msg = a.Msg
		if c, local := p.t.(*cell); local && !c.blocksSenders() && c.sheddingOf(env) == allLimits {
			return c.offer(env, (*cell).pushAdmitted)
		}
		return p.t.deliver(env)
	}
	return offerTo(p.t, env)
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

func (c *cell) blocksSenders() bool {
	return c.mailbox.special != nil && c.mailbox.special.Overflow == BlockSender
}

func (t hostedTurn) Room() lifecycle.Room {
	if !t.c.blocksSenders() {
		return nil
	}
	return mailboxRoom(t)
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
	noteQueued(env.from)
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
