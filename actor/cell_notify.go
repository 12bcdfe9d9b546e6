package actor

import "sync"

// notify delivers a notification from the runtime without blocking. A local actor receives it even
// if its mailbox is full. If key isn't nil, the notification replaces an earlier one with the same
// key that was queued beyond the mailbox's limits; see overload.Notice.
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

// pushNotice appends a notification to the mailbox, even if that exceeds the mailbox's limits. In
// that case, a non-nil key lets later notifications replace this one.
func (c *cell) pushNotice(env envelope, size int64, key any) error {
	// DropOldest could evict a normally queued notification.
	if d := c.mailbox.special; d == nil || d.Overflow != DropOldest {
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

// notices indexes the notifications that were queued although their mailbox was full. A later
// notification with the same key replaces the queued one, so the mailbox doesn't keep growing. It
// is safe for concurrent use.
type notices struct {
	mu      sync.Mutex
	waiting map[noticeKey]*coalesced
}

type noticeKey struct {
	to  *cell
	key any
}

// coalesced is a placeholder in a mailbox for the latest notification with a given key. Its message
// can be replaced while it waits.
type coalesced struct {
	key noticeKey
	msg any // latest notification; guarded by notices.mu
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

// replace substitutes msg for the queued notification with key. It returns false if there is no
// such notification.
func (n *notices) replace(key noticeKey, msg any) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	entry := n.waiting[key]
	if entry != nil {
		entry.msg = msg
	}
	return entry != nil
}

// take returns the latest message of entry, and removes entry from the index. It is called when
// entry leaves its mailbox.
func (n *notices) take(entry *coalesced) any {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.waiting[entry.key] == entry {
		delete(n.waiting, entry.key)
	}
	return entry.msg
}
