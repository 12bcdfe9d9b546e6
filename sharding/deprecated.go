package sharding

import "cmp"

// rebalanceAbsolute is the default of Absolute in the deprecated field Rebalance.
const rebalanceAbsolute = 10

// withFallbacks moves the value of the deprecated field into its replacement, unless that is set.
func (c settings) withFallbacks() settings {
	if former := c.Rebalance; c.Placement == nil && former != (LeastShards{}) {
		former.Absolute = cmp.Or(former.Absolute, rebalanceAbsolute)
		c.Placement = former
	}
	c.Rebalance = LeastShards{}
	return c
}
