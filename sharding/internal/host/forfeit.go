package host

import "time"

// A shard whose lease has ended moves without a hand-off, so other nodes send to its new host while their earlier
// messages are still on the way to this node. Forwarding those messages would reorder them, so they are dropped, as if
// this node had crashed. The messages of this node keep their order, and follow the shard.

// forfeitFor is how long such messages may still arrive: a node that is cut off for longer is downed.
const forfeitFor = 15 * time.Second

// Forfeit says that the lease of a hosted shard has ended.
func (t *Table) Forfeit(shard uint32) {
	r := &t.routes[shard]
	r.mu.Lock()
	defer r.mu.Unlock()
	r.forfeitedAt = t.sys.Clock().Now()
}

// isForfeited reports whether the route must not forward the messages of other nodes. The caller holds the lock.
func (t *Table) isForfeited(r *route) bool {
	return !r.forfeitedAt.IsZero() && t.sys.Clock().Now().Sub(r.forfeitedAt) < forfeitFor
}

// dropForfeited drops the buffered messages of other nodes, if the route must not forward them. They may have waited for
// longer than forfeitFor. The caller holds the lock.
func (t *Table) dropForfeited(r *route) {
	if r.forfeitedAt.IsZero() {
		return
	}
	if late := r.queue.Remove(func(m Message) bool { return m.hops > 0 }); len(late) > 0 {
		t.soon(func() { t.discard(late) })
	}
	if !t.isForfeited(r) {
		r.forfeitedAt = time.Time{}
	}
}
