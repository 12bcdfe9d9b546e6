package shutdown

import (
	"slices"
	"time"
)

// hold is a reason why the shutdown can't go on.
type hold struct {
	over Latch
	why  string
}

// holdMax is how long actor.System.Stop waits for a hold.
const holdMax = 30 * time.Second

// Hold keeps the shutdown in its current phase until over opens.
func (c *Coordinator) Hold(over Latch, why string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.holds = append(c.holds, hold{over, why})
}

// Holding returns the reason of the first hold that isn't over.
func (c *Coordinator) Holding() (why string, held bool) {
	h, held := c.firstHold()
	return h.why, held
}

// firstHold returns the first hold that isn't over; false if there is none.
func (c *Coordinator) firstHold() (hold, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.holds, func(h hold) bool { return !h.over.IsOpen() })
	if i < 0 {
		return hold{}, false
	}
	return c.holds[i], true
}

// holdCount returns how many holds there have been.
func (c *Coordinator) holdCount() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.holds)
}

// awaitHolds waits until nothing keeps the shutdown in its phase.
func (c *Coordinator) awaitHolds() {
	for {
		h, is := c.firstHold()
		if !is {
			return
		}
		c.sys.Log().Error().Str("why", h.why).Msg("the shutdown can't go on; it waits until that is over, or the process ends")
		c.held.Open()
		c.sys.Wait(h.over)
	}
}

// LimitHolds opens ended if holds block the shutdown for too long.
func (c *Coordinator) LimitHolds(ended Latch) { c.held.Notify(func() { c.endWhenHeldTooLong(ended) }) }

// endWhenHeldTooLong opens ended once the same holds have blocked the shutdown for holdMax. A hold may include a
// transfer of messages, which has limits of its own.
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
