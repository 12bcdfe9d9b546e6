package sharding

import "cmp"

// rebalanceAbsolute is the default of Absolute in the deprecated field Rebalance.
const rebalanceAbsolute = 10

// withFallbacks returns c with the deprecated Rebalance moved to Placement. If both are set,
// Placement wins.
func (c settings) withFallbacks() settings {
	if former := c.Rebalance; c.Placement == nil && former != (LeastShards{}) {
		former.Absolute = cmp.Or(former.Absolute, rebalanceAbsolute)
		c.Placement = former
	}
	c.Rebalance = LeastShards{}
	return c
}
