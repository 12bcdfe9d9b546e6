package ddata

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/core"
)

// maxZoneBridges is how many nodes of each zone exchange data with other zones.
const maxZoneBridges = 5

// topology determines from a membership view which nodes replicate the data.
type topology struct {
	cfg          Config
	self         membership.Node
	view         membership.View
	expectsZones bool // the cluster was configured with other zones
	isAbsent     func(membership.Node) bool
}

// zones returns the other zones that share the data.
func (t topology) zones() []membership.Zone {
	if t.cfg.OwnZone {
		return nil
	}
	return t.view.Zones()
}

func isLeaving(m membership.Member) bool {
	return m.Status == membership.Leaving || m.Status == membership.Exiting
}

// members returns the nodes that replicate the data, grouped by status and zone. A node counts
// towards a [Level] from the moment that it is Up until it is removed.
func (t topology) members() (all core.Members) {
	for _, m := range t.view.Members() {
		if isLeaving(m) {
			all.Leaving = append(all.Leaving, m.Node)
		}
		if m.Status == membership.Down {
			all.Unreachable = append(all.Unreachable, m.Node)
		}
		switch {
		case !m.HasRole(t.cfg.Role) || t.isAbsent(m.Node):
		case m.Node == t.self:
			all.Up = m.UpNumber > 0
		case m.UpNumber > 0:
			all.Peers = append(all.Peers, m.Node)
		case m.Status == membership.WeaklyUp:
			all.Weak = append(all.Weak, m.Node)
		default:
			all.Joining = append(all.Joining, m.Node)
		}
	}
	for _, m := range t.view.Unreachable() {
		all.Unreachable = append(all.Unreachable, m.Node)
	}
	for _, z := range t.zones() {
		there, zone := z.View(), core.Zone{}
		for _, m := range there.Members() {
			if m.HasRole(t.cfg.Role) {
				zone.Nodes = append(zone.Nodes, m.Node)
			}
			if isLeaving(m) {
				all.Leaving = append(all.Leaving, m.Node)
			}
		}
		if !z.Unreachable {
			zone.Bridges = t.zoneBridges(there)
		}
		all.Zones = append(all.Zones, zone)
	}
	all.ZonesUnknown = !t.cfg.OwnZone && t.view.Zones() == nil && t.expectsZones
	if len(all.Zones) > 0 {
		all.Bridges = t.zoneBridges(t.view)
	}
	return all
}

// zoneBridges returns the nodes of zone that exchange data with other zones: the oldest reachable
// nodes that replicate the data, up to maxZoneBridges.
func (t topology) zoneBridges(zone membership.View) (nodes []membership.Node) {
	unreachable := zone.Unreachable()
	for _, m := range zone.ByAge(t.cfg.Role) {
		same := func(o membership.Member) bool { return o.Node == m.Node }
		if len(nodes) < maxZoneBridges && m.Status < membership.Exiting && !t.isAbsent(m.Node) && !slices.ContainsFunc(unreachable, same) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// candidates returns the other members that have the data's role, and marks which of them to probe
// for a running replicator. all is the result of t.members.
//
// All members of the local zone are probed. Members of other zones are probed in two cases. A zone
// bridge (a node that exchanges data with other zones) probes the bridges of those zones. The
// node with the lowest address in its zone probes one node with a lower address in each other zone,
// because only the lowest of all replicas may start a pruning round.
func (t topology) candidates(all core.Members) (found []core.Candidate) {
	for _, m := range t.view.Members() {
		if m.Node != t.self && m.HasRole(t.cfg.Role) {
			found = append(found, core.Candidate{Node: m.Node, Up: m.UpNumber > 0, Local: true, Probe: true})
		}
	}
	before := func(n membership.Node) bool { return n.Compare(t.self) < 0 && !t.isAbsent(n) }
	isZoneBridge := slices.Contains(all.Bridges, t.self)
	for i, z := range t.zones() {
		first := !z.Unreachable && !slices.ContainsFunc(all.Peers, before)
		for _, m := range z.View().Members() {
			if !m.HasRole(t.cfg.Role) {
				continue
			}
			probe := isZoneBridge && slices.Contains(all.Zones[i].Bridges, m.Node)
			if first && before(m.Node) {
				probe, first = true, false
			}
			found = append(found, core.Candidate{Node: m.Node, Up: m.UpNumber > 0, Probe: probe})
		}
	}
	return found
}
