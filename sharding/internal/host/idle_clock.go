package host

// quarter numbers the quarters of PassivateAfter since a shard has started. The number wraps around.
type quarter uint16

// idleClock tells idle entities from others, without a look at the system's clock for each message. The shard's checks for idle
// entities advance it: regular checks at even quarters, and early checks at some odd quarters. An entity's record has the quarter
// from which the entity counts as unused.
type idleClock struct {
	now  quarter // of the latest check
	next quarter // of the next check
}

// isIdle reports whether PassivateAfter has passed since a quarter.
func (c *idleClock) isIdle(unusedFrom quarter) bool { return int16(c.now-unusedFrom) >= 4 }

// checkRegularly advances the clock to the next even quarter.
func (c *idleClock) checkRegularly() {
	c.now = c.now&^1 + 2
	c.next = c.now + 2
}

// planEarlyCheck announces a check in the middle between two regular checks. Call it before that time.
func (c *idleClock) planEarlyCheck() { c.next = c.now + 1 }

// checkEarly advances the clock to the announced check.
func (c *idleClock) checkEarly() {
	c.now |= 1
	c.next = c.now + 1
}
