package delivery

import (
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/load/overload"
)

// unconfirmed charges the bytes of a producer's unconfirmed messages to the node's memory budget
// for queues, so that the producer can reduce its demand when memory is low. It is guarded by
// controller.mu.
type unconfirmed struct {
	account  *overload.Account
	queue    overload.Queue
	messages int // number of messages counted in the node's memory budget
}

// sizeOf estimates the size of msg in bytes, or returns 0 if the node has no memory limit. The
// caller needn't hold controller.mu.
func (u *unconfirmed) sizeOf(msg any) int64 {
	switch m := msg.(type) {
	case core.Stored:
		return u.account.SizeOf([]byte(m))
	case *core.Encoded:
		if size := u.account.SizeOf(m.Msg); size > 0 {
			return size + int64(cap(m.Body))
		}
		return 0
	}
	return u.account.SizeOf(msg)
}

// sendItem passes item to the protocol core, and charges size bytes to the node's memory budget. It
// returns the message's ID; ok is false if there is no demand. The caller must hold mu.
func (c *controller) sendItem(item core.Item, size int64) (id uint64, ok bool) {
	if id, ok = c.core.Send(item); ok && size > 0 {
		c.bytes.messages++
		c.bytes.account.Force(&c.bytes.queue, size)
		c.limitDemand(c.core.UnconfirmedCount())
	}
	return id, ok
}

// limitDemand keeps the producer's unconfirmed messages within its memory allowance. open is the
// current number of those messages. The caller must hold mu.
//
// It first subtracts the newly confirmed messages from the producer's byte count, assuming that
// each had the average size. If the rest use at least half of the allowance, it limits the
// unconfirmed messages to as many as fit in the allowance. Otherwise it lifts that limit.
func (c *controller) limitDemand(open int) {
	u := &c.bytes
	if u.messages == 0 {
		return
	}
	each := max(u.queue.Held()/int64(u.messages), 1)
	if open < u.messages {
		u.account.Release(&u.queue, u.queue.Held()-each*int64(open))
		u.messages = open
	}
	if fit := u.account.Allowance(&u.queue) / each; fit <= 2*int64(open) && open > 0 {
		c.core.SetOpenMax(max(int(fit), 1))
	} else {
		c.core.SetOpenMax(0)
	}
}
