package delivery

import (
	"github.com/troupe-go/troupe/delivery/internal/core"
	"github.com/troupe-go/troupe/internal/base/overload"
)

// unconfirmed counts the bytes of a producer's unconfirmed messages in the node's account, and lowers the demand to what
// the node has room for. The controller's lock guards it.
type unconfirmed struct {
	account  *overload.Account
	queue    overload.Queue
	messages int // that the queue counts
}

// sizeOf returns the bytes of a message, or 0 if the node has no limit. It runs without the lock.
func (u *unconfirmed) sizeOf(msg any) int64 {
	if stored, ok := msg.(core.Stored); ok {
		return u.account.SizeOf([]byte(stored))
	}
	return u.account.SizeOf(msg)
}

// sendItem gives the core a message of the given size, if there is demand. The caller must hold mu.
func (c *controller) sendItem(item core.Item, size int64) (id uint64, ok bool) {
	if id, ok = c.core.Send(item); ok && size > 0 {
		c.bytes.messages++
		c.bytes.account.Force(&c.bytes.queue, size)
		c.limitDemand(c.core.Open())
	}
	return id, ok
}

// limitDemand releases the bytes of confirmed messages in proportion, and sets the core's limit. open is how many
// messages remain. The caller must hold mu.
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
