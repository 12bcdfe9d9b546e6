package cluster

import (
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
)

const (
	// zoneLinksEvery is the time between two heartbeats to a node of another zone.
	zoneLinksEvery = time.Second
	// maxZoneStrikes is the number of consecutive heartbeats that a node of another zone must miss,
	// while other nodes of its zone answer, before messages are routed around that node.
	maxZoneStrikes = 4
)

// zoneLinks detects members of other zones that this node can't reach although other members of the
// same zone answer. If a whole zone is silent, no link counts as broken, so its messages stay
// queued in order instead of being rerouted. zoneLinks does no I/O; the heartbeat actor drives it.
type zoneLinks struct {
	links map[membership.Node]zoneLink // state of each node that was sent a heartbeat last round
	// unconnected is the set of addresses to which a connection attempt has failed since the last
	// heartbeat round.
	unconnected map[string]bool
}

type zoneLink struct {
	answered bool // whether the node has answered since the last heartbeat round
	// strikes counts the consecutive heartbeats that the node has missed while other nodes of its
	// zone answered.
	strikes int
}

// zoneLinksBroken tells the daemon which members of other zones this node can't reach.
type zoneLinksBroken struct{ nodes []membership.Node }

// heard records that n has answered a heartbeat. It returns false, and does nothing, unless n is a
// monitored node of another zone.
func (z *zoneLinks) heard(n membership.Node) bool {
	_, watched := z.links[n]
	if watched {
		z.links[n] = zoneLink{answered: true}
	}
	return watched
}

// failed records that an attempt to connect to the member of another zone at addr has failed, so
// that the next round of heartbeats includes that member.
func (z *zoneLinks) failed(addr string) {
	if z.unconnected == nil {
		z.unconnected = map[string]bool{}
	}
	z.unconnected[addr] = true
}

// round counts the missed answers of the last heartbeat round, and returns the nodes of other zones
// to send the next heartbeat to. These are the nodes that this node communicates with. If one of
// them is silent, the oldest members of its zone are added, to distinguish a broken link from an
// unreachable zone.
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
			witnesses = gossip.Observers(zone.View(), "")
		}
		for _, m := range zone.State.Members() {
			link, watched := z.links[m.Node]
			// Keep tracking a broken link to an exiting member, because its last messages must
			// still be relayed.
			relayed := m.Status == membership.Exiting && link.strikes >= maxZoneStrikes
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

// broken returns the nodes of other zones that this node can't reach although their zones answer,
// sorted.
func (z *zoneLinks) broken() []membership.Node {
	nodes := slices.SortedFunc(maps.Keys(z.links), membership.Node.Compare)
	return slices.DeleteFunc(nodes, func(n membership.Node) bool { return z.links[n].strikes < maxZoneStrikes })
}

// withCutOff returns a copy of zones in which each zone's CutOff field lists those of nodes that
// belong to the zone.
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
