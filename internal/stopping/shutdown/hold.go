package shutdown

import (
	"slices"
	"time"
)

// hold blocks the shutdown from advancing to the next phase until its latch opens.
type hold struct {
	over Latch
	why  string
}

// holdMax is how long actor.System.Stop keeps waiting while [Coordinator.Hold] blocks the shutdown.
const holdMax = 30 * time.Second

// Hold keeps the shutdown from leaving its current phase until the latch over opens. why is the
// reason, which is logged.
func (c *Coordinator) Hold(over Latch, why string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holds = append(c.holds, hold{over, why})
}

// Holding reports whether any call of [Coordinator.Hold] is still in effect, and returns the reason
// given by the earliest one.
func (c *Coordinator) Holding() (why string, held bool) {
	h, held := c.firstHold()
	return h.why, held
}

// firstHold returns the earliest hold that still blocks the shutdown, or false if there is none.
func (c *Coordinator) firstHold() (hold, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.holds, func(h hold) bool { return !h.over.IsOpen() })
	if i < 0 {
		return hold{}, false
	}
	return c.holds[i], true
}

// holdCount returns how many times [Coordinator.Hold] has been called.
func (c *Coordinator) holdCount() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.holds)
}

// awaitHolds waits until all latches passed to [Coordinator.Hold] have opened.
func (c *Coordinator) awaitHolds() {
	for {
		h, is := c.firstHold()
		if !is {
			return
		}
		c.sys.Log().Error().Str("why", h.why).Msg("the shutdown can't go on; it waits until the blocking work finishes or the process exits")
		c.held.Open()
		c.sys.Wait(h.over)
	}
}

// LimitHolds opens the latch ended if [Coordinator.Hold] blocks the shutdown for too long, so that
// a caller can stop waiting. The shutdown itself stays blocked.
func (c *Coordinator) LimitHolds(ended Latch) { c.held.Notify(func() { c.endWhenHeldTooLong(ended) }) }

// endWhenHeldTooLong opens the latch ended if, after holdMax, the shutdown is still blocked and no
// new hold has been added. Otherwise it checks again later. It also keeps waiting during a transfer
// of messages, which has its own time limits.
func (c *Coordinator) endWhenHeldTooLong(ended Latch) {
	before := c.holdCount()
	check := c.sys.AfterFunc(holdMax, func() {
		_, held := c.firstHold()
		if held && c.holdCount() == before && !c.budget.IsWaiting() {
			ended.Open()
			return
		}
		c.endWhenHeldTooLong(ended)
	})
	ended.Notify(func() { check.Stop() })
}
