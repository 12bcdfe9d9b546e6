package actor

import "sync"

// notify is offerTo for a notification of the runtime, which a local actor gets even if its mailbox is full.
// See overload.Notice for the key.
func notify(to target, env envelope, key any) error {
	switch t := to.(type) {
	case *pathTarget:
		return notify(t.find(), env, key)
	case *adapter:
		return notify(t.owner, t.wrap(env), key)
	case *cell:
		if endsActor(env.msg) {
			break
		}
		if key != nil && t.sys.notices.replace(noticeKey{t, key}, env.msg) {
			return nil
		}
		return t.offer(env, func(c *cell, env envelope, size int64) error { return c.pushNotice(env, size, key) })
	}
	return offerTo(to, env)
}

// pushNotice appends a notification, beyond the limits if necessary.
func (c *cell) pushNotice(env envelope, size int64, key any) error {
	if d := c.mailbox.special; d == nil || d.Overflow != DropOldest { // otherwise, it could be evicted
		if err := c.mailbox.push(env, c.limits(size)); err != ErrMailboxFull && err != errOverBudget {
			return err
		}
	}
	if key == nil {
		return c.pushUnlimited(env, size)
	}
	n := c.sys.notices.add(noticeKey{c, key}, env.msg)
	err := c.pushUnlimited(envelope{msg: n, from: env.from}, size)
	if err != nil {
		c.sys.notices.take(n)
	}
	return err
}

// notices has the notifications that wait beyond the limits of a mailbox, so that later notifications can replace them.
// It is safe for concurrent use.
type notices struct {
	mu      sync.Mutex
	waiting map[noticeKey]*coalesced
}

type noticeKey struct {
	to  *cell
	key any
}

// coalesced is the entry of a mailbox that stands for the latest notification with a key.
type coalesced struct {
	key noticeKey
	msg any // guarded by the lock of notices
}

func (n *notices) add(key noticeKey, msg any) *coalesced {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.waiting == nil {
		n.waiting = map[noticeKey]*coalesced{}
	}
	n.waiting[key] = &coalesced{key: key, msg: msg}
	return n.waiting[key]
}

// replace reports whether a notification with the key waits, and replaces its message.
func (n *notices) replace(key noticeKey, msg any) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	entry := n.waiting[key]
	if entry != nil {
		entry.msg = msg
	}
	return entry != nil
}

// take returns the message of an entry that has left its mailbox.
func (n *notices) take(entry *coalesced) any {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.waiting[entry.key] == entry {
		delete(n.waiting, entry.key)
	}
	return entry.msg
}
