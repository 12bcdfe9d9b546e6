package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// An instance moves to a chosen host by a series of yields (see [Rank]). The current host moves
// itself behind the chosen host in the order of succession, and names the chosen host in [Yielded].
// Each host that then becomes first does the same instead of starting an instance, until the chosen
// host is first. A move is therefore as safe as any yield: only the first host yields, and only
// while it runs no instance. If an announcement is late, or the chosen host has left, the instance
// starts on one of the hosts in between.

// moveWithin is how long an announced move of the instance stays valid, as a multiple of
// Settings.Retry. After that, a host starts the instance itself instead of passing it towards the
// destination.
const moveWithin = 10

// move records another host's announcement that the instance is moving to a chosen destination.
type move struct {
	to membership.Node
	// behind is a position in the hosts' order of succession that is later than the destination's.
	// This node moves back to that position so that the destination can run the singleton.
	behind Rank
	until  time.Time
}

// Destinations returns the hosts to which the instance could move from this node, in the order of
// succession. It returns nil unless this node is the instance's host and all hosts are Up.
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

// Standby reports whether this node is a host that doesn't run the instance but could take it over.
func (c *Core) Standby() bool { return c.phase == phaseYounger }

// MoveTo starts moving the singleton's instance to the host to. It returns false if that host isn't
// one of the [Core.Destinations].
//
// The hosts that precede it in that list would normally take over first, so they have to cooperate
// in the move. The caller must have received an [Offer] from each of them and from the target,
// because a host that hasn't sent one may not have started the singleton.
func (c *Core) MoveTo(now time.Time, to membership.Node) (begun bool) {
	if !slices.Contains(c.Destinations(), to) {
		return false
	}
	host, _ := c.Roster.Host(to)
	c.yieldTo, c.yieldFor = c.rankOf(host), to
	c.advance(now)
	return true
}

// passOn is called before this node starts the instance. If a move to another host has been
// announced, this node steps behind that host in the order of succession instead, and passOn
// returns true.
func (c *Core) passOn(now time.Time) (yielded bool) {
	m := c.passing
	c.passing = move{}
	host, known := c.Roster.Host(m.to)
	if !known || m.to == c.Self || host.Status != membership.Up || c.cleared[m.to] || !now.Before(m.until) {
		return false
	}
	if c.rankOf(c.Roster.Self()).compare(m.behind) >= 0 { // a host's rank must never decrease
		return false
	}
	c.yieldTo, c.yieldFor = m.behind, m.to
	c.advance(now)
	return true
}
