package cluster

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// zoneLinksEvery is the time between two heartbeats to a node of another zone.
	zoneLinksEvery = time.Second
	// maxZoneStrikes is how many heartbeats in a row a node of another zone may miss, while other nodes
	// of its zone answer, before messages avoid the node.
	maxZoneStrikes = 4
)

// zoneLinks finds the members of other zones that this node can't reach, although it reaches their
// zone. If a whole zone is silent, no link counts as broken, so messages stay queued in their order.
// zoneLinks is a value that the heartbeat actor drives.
type zoneLinks struct {
	links map[membership.Node]zoneLink // of the nodes that got a heartbeat in the last round
	// unconnected has the addresses to which a connection has failed since the last round.
	unconnected map[string]bool
}

type zoneLink struct {
	answered bool // in the last round
	strikes  int
}

// zoneLinksBroken tells the daemon which members of other zones this node can't reach.
type zoneLinksBroken struct{ nodes []membership.Node }

// heard takes the answer to a heartbeat, and reports whether the sender is a node of another zone.
func (z *zoneLinks) heard(n membership.Node) bool {
	_, watched := z.links[n]
	if watched {
		z.links[n] = zoneLink{answered: true}
	}
	return watched
}

// failed notes that a connection to a member of another zone has failed.
func (z *zoneLinks) failed(addr string) {
	if z.unconnected == nil {
		z.unconnected = map[string]bool{}
	}
	z.unconnected[addr] = true
}

// round judges the last round, and returns the nodes that get the next heartbeat: the nodes whose links are
// in use, and the observers of a zone in which one of these is silent.
func (z *zoneLinks) round(zones []membership.Zone, inUse func(membership.Node) bool) (targets []membership.Node) {
	next := map[membership.Node]zoneLink{}
	for _, zone := range zones {
		if zone.Unreachable {
			continue
		}
		var reached, silent bool
		for _, m := range zone.State.Members() {
			link, watched := z.links[m.Node]
			reached, silent = reached || link.answered, silent || watched && !link.answered
		}
		var witnesses []membership.Node
		if silent {
			witnesses = zone.View().Observers("")
		}
		for _, m := range zone.State.Members() {
			link, watched := z.links[m.Node]
			relayed := m.Status == membership.Exiting && link.strikes >= maxZoneStrikes // its last messages still need a relay
			if m.Status >= membership.Exiting && !relayed ||
				!watched && !inUse(m.Node) && !z.unconnected[m.Addr] && !slices.Contains(witnesses, m.Node) {
				continue
			}
			if watched && !link.answered && reached {
				link.strikes++
			}
			next[m.Node], targets = zoneLink{strikes: link.strikes}, append(targets, m.Node)
		}
	}
	z.links, z.unconnected = next, nil
	return targets
}

// broken returns the nodes that messages should avoid, sorted.
func (z *zoneLinks) broken() []membership.Node {
	nodes := slices.SortedFunc(maps.Keys(z.links), membership.Node.Compare)
	return slices.DeleteFunc(nodes, func(n membership.Node) bool { return z.links[n].strikes < maxZoneStrikes })
}

// withCutOff returns the zones with their members that are among the nodes.
func withCutOff(zones []membership.Zone, nodes []membership.Node) []membership.Zone {
	zones = slices.Clone(zones)
	for i, z := range zones {
		zones[i].CutOff = nil
		for _, n := range nodes {
			if _, member := z.State.Member(n); member {
				zones[i].CutOff = append(zones[i].CutOff, n)
			}
		}
	}
	return zones
}
