package delivery

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/storage/deliveries"
)

// heldConfirmation is the confirmation of an entity with backups, which counts only once the entity's state
// has been copied. It is also the message that tells the consumer that the copy is made or has failed.
type heldConfirmation struct {
	attempt *deliveries.Attempt
	settled actor.Latch
	err     error // why the copy has failed; valid once settled is open
}

// lastCopyWithin limits how long a stopping consumer waits for the copy. It leaves time to replace a silent
// holder. Afterwards the message stays unconfirmed, and is delivered again.
const lastCopyWithin = 3 * time.Second

// receivers is a linked list of the backups of the entities to which a delivery has been forwarded. Its
// elements never change, so a held confirmation can read them without the consumer's lock.
type receivers struct {
	backup  deliveries.Backup
	earlier *receivers
}

// AwaitCopy implements deliveries.Consumer.
func (c *consumer) AwaitCopy(a *deliveries.Attempt, of deliveries.Backup) {
	if of == c.outlet {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stopped || a != c.awaited {
		return
	}
	earlier := c.receivers.Load()
	for r := earlier; r != nil; r = r.earlier {
		if r.backup == of {
			return
		}
	}
	c.receivers.Store(&receivers{of, earlier})
}

// forgetReceivers empties the list of receivers when the current delivery is confirmed or the consumer
// stops. Otherwise the list would keep their backups alive, and later confirmations would take the slow
// path through hold. The caller must hold mu, and call this before the next delivery begins, because
// it would otherwise remove the receivers of that delivery.
func (c *consumer) forgetReceivers() {
	if c.receivers.Load() != nil { // most deliveries have none, and a load is cheaper than a store
		c.receivers.Store(nil)
	}
}

// hold reports whether the confirmation of a has to wait for a copy.
func (c *consumer) hold(a *deliveries.Attempt) bool {
	// A program may confirm a twice. Without the lock, the first confirmation could take effect after
	// the check, and this call would then use the receivers of the next delivery, and replace its c.held.
	c.mu.Lock()
	if a != c.awaited {
		c.mu.Unlock()
		return false
	}
	all, h := c.receivers.Load(), &heldConfirmation{attempt: a}
	c.held.Store(h)
	c.mu.Unlock()
	if c.outlet != nil {
		all = &receivers{c.outlet, all}
	}
	isHeld := c.holdForAny(h, all)
	if !isHeld {
		h.settled.Open()
	}
	return isHeld
}

// holdForAny reports whether one of the backups in the list isn't up to date. If so, h is settled when the
// copies of that one and of the remaining ones have been made, one after the other.
func (c *consumer) holdForAny(h *heldConfirmation, list *receivers) bool {
	return list != nil && (list.backup.HoldCall(func(err error) {
		if err != nil || !c.holdForAny(h, list.earlier) {
			h.err = err
			h.settled.Open()
			_ = c.pid.Offer(overload.Notice{Msg: h}, nil) // a stopping consumer watches the latch instead
		}
	}) || c.holdForAny(h, list.earlier))
}

// release confirms the message of h. If the copy has failed, it ends the consumer instead, so that the
// message is delivered again.
func (c *consumer) release(ctx *actor.Context, h *heldConfirmation) {
	if h.err != nil {
		ctx.Fail(h.err)
		return
	}
	c.confirm(h.attempt)
}

// awaitHeld waits for the copy that the last confirmation needs. It returns the confirmed attempt, or nil if
// there is none or its copy isn't made. A stopping parent makes copies until its children have stopped.
func (c *consumer) awaitHeld(ctx *actor.Context) *deliveries.Attempt {
	h := c.held.Load()
	if h == nil {
		return nil
	}
	var over actor.Latch
	h.settled.Notify(func() { over.Open() })
	defer ctx.System().Clock().AfterFunc(lastCopyWithin, func() { over.Open() }).Stop()
	if ctx.System().Wait(ctx, &over) != nil || !h.settled.IsOpen() || h.err != nil {
		return nil
	}
	return h.attempt
}
