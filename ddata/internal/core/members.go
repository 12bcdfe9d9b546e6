package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Members are the nodes that have the data. All but Zones belong to the zone of this node.
type Members struct {
	Up bool
	// Peers are the other nodes that are up, until they are removed.
	Peers []membership.Node
	// Leaving are the nodes of all zones that are about to leave, perhaps including this node.
	Leaving []membership.Node
	// Weak are nodes that are weakly up. They get changes, but don't count for a [Level].
	Weak []membership.Node
	// Joining are all others. They get changes, too: they may be up already, and have copied the
	// data, before this node hears of it.
	Joining []membership.Node
	// Zones are the other zones.
	Zones []Zone
	// Gateways are the nodes that exchange data with them, oldest first.
	Gateways []membership.Node
	// ZonesUnknown says that there are other zones, but that this node hasn't heard of any yet.
	ZonesUnknown bool
	// Absent are members of all zones that have the role but don't run the data. Those of other zones
	// are among the Nodes of their zone.
	Absent []membership.Node
	// Unreachable are the Peers that can't be reached or are down.
	Unreachable []membership.Node
	// Greeted are the nodes of all zones that have sent a [Hello].
	Greeted []membership.Node
	// Reconciling are those of them that understand [Reconcile].
	Reconciling []membership.Node
	// SettingsUnknown says that this node doesn't know the settings of some node that has the data, and
	// SettingsDiffer that some node has other settings.
	SettingsUnknown, SettingsDiffer bool
}

// SetMembers sets the members.
func (c *Core) SetMembers(now time.Time, m Members) (out Output) {
	c.up, c.peers, c.leaving, c.weak = m.Up, slices.Clone(m.Peers), slices.Clone(m.Leaving), slices.Concat(m.Weak, m.Joining)
	slices.SortFunc(c.peers, membership.Node.Compare)
	c.absent, c.unreachable = sorted(m.Absent), sorted(m.Unreachable)
	c.setGreeted(now, m)
	exports := c.crossZone.exports
	c.crossZone = crossZoneOf(m)
	c.crossZone.exports = exports
	c.members = slices.Concat(m.Peers, m.Weak, m.Joining, []membership.Node{c.cfg.Self}, c.crossZone.nodes, m.Absent)
	slices.SortFunc(c.members, membership.Node.Compare)
	c.members = slices.Compact(c.members)
	c.round = nil
	if !slices.Contains(c.peers, c.source) {
		c.source = membership.Node{}
	}
	if !c.pulled && c.up && len(c.peers) == 0 {
		c.foundZone(now) // no other node could have data
	}
	c.pull(now, &out)
	c.pullFromZone(now, &out)
	c.checkAll(now, &out)
	c.continueHandOver(now, &out)
	return out
}

// SetGreetings takes the result of [Replicas.Describe] alone, which is much cheaper than SetMembers: a node that
// starts gets a greeting from every member. It returns false, and does nothing, if other members are absent now.
func (c *Core) SetGreetings(now time.Time, m Members) bool {
	if !slices.Equal(c.absent, m.Absent) {
		return false
	}
	c.setGreeted(now, m)
	return true
}

func (c *Core) setGreeted(now time.Time, m Members) {
	c.greeted, c.reconciling = sorted(m.Greeted), sorted(m.Reconciling)
	c.store.setAgreement(now, m)
}

func (c *Core) isPeer(n membership.Node) bool { return contains(c.peers, n) }

func sorted(nodes []membership.Node) []membership.Node {
	nodes = slices.Clone(nodes)
	slices.SortFunc(nodes, membership.Node.Compare)
	return nodes
}

func contains(nodes []membership.Node, n membership.Node) bool {
	_, ok := slices.BinarySearchFunc(nodes, n, membership.Node.Compare)
	return ok
}

// without returns the nodes for which exclude is false.
func without(nodes []membership.Node, exclude func(membership.Node) bool) []membership.Node {
	return slices.DeleteFunc(slices.Clone(nodes), exclude)
}

func (c *Core) isAbsent(n membership.Node) bool      { return contains(c.absent, n) }
func (c *Core) isUnreachable(n membership.Node) bool { return contains(c.unreachable, n) }
func (c *Core) isLeaving(n membership.Node) bool     { return slices.Contains(c.leaving, n) }
