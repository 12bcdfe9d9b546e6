package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// An instance moves to a chosen host by a series of yields. The first host yields behind the chosen host, and names that
// host in [Yielded]. Each host that is first thereafter yields in the same way before it starts an instance. So a move
// adds nothing to the safety argument: only a first host yields, and only while it runs no instance. If an announcement
// is late, or the chosen host has gone, the instance starts on a host in between.

// moveWithin is how long a host takes part in a move that it has heard of, in units of Settings.Retry.
const moveWithin = 10

// move is a move that another host has begun.
type move struct {
	to     membership.Node
	behind Rank // a rank behind that host
	until  time.Time
}

// Destinations returns the hosts to which the instance could move from this node, in the order of succession. It returns
// none unless this node is the first host and all hosts are Up.
func (c *Core) Destinations() (hosts []membership.Node) {
	order := c.order()
	if c.phase != phaseOldest || slices.ContainsFunc(order, func(m membership.Member) bool { return m.Status != membership.Up }) {
		return nil
	}
	for _, m := range order {
		if m.Node != c.Self && !c.cleared[m.Node] {
			hosts = append(hosts, m.Node)
		}
	}
	return hosts
}

// Standby reports whether this node is a host that could take the instance.
func (c *Core) Standby() bool { return c.phase == phaseYounger }

// MoveTo moves the instance to one of the [Core.Destinations], and reports whether the move has begun. That host, and all
// destinations before it, must have answered a survey: other hosts may not know how to yield.
func (c *Core) MoveTo(now time.Time, to membership.Node) (begun bool) {
	if !slices.Contains(c.Destinations(), to) {
		return false
	}
	host, _ := c.Roster.Host(to)
	c.yieldTo, c.yieldFor = c.rankOf(host), to
	c.advance(now)
	return true
}

// passOn yields instead of starting the instance, if the instance is on its way to another host.
func (c *Core) passOn(now time.Time) (yielded bool) {
	m := c.passing
	c.passing = move{}
	host, known := c.Roster.Host(m.to)
	if !known || m.to == c.Self || host.Status != membership.Up || c.cleared[m.to] || !now.Before(m.until) {
		return false
	}
	if c.rankOf(c.Roster.Self()).compare(m.behind) >= 0 { // ranks only grow
		return false
	}
	c.yieldTo, c.yieldFor = m.behind, m.to
	c.advance(now)
	return true
}
