package ddata

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/core"
)

// maxGateways is how many nodes of each zone exchange data with other zones.
const maxGateways = 5

// topology derives from a view of the cluster who has the data.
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

// members returns the nodes that have the data. They count from when they are up until they
// are removed.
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
			zone.Gateways = t.gateways(there)
		}
		all.Zones = append(all.Zones, zone)
	}
	all.ZonesUnknown = !t.cfg.OwnZone && t.view.Zones() == nil && t.expectsZones
	if len(all.Zones) > 0 {
		all.Gateways = t.gateways(t.view)
	}
	return all
}

// gateways returns the oldest reachable nodes of a zone that have the data.
func (t topology) gateways(zone membership.View) (nodes []membership.Node) {
	unreachable := zone.Unreachable()
	for _, m := range zone.ByAge(t.cfg.Role) {
		same := func(o membership.Member) bool { return o.Node == m.Node }
		if len(nodes) < maxGateways && m.Status < membership.Exiting && !t.isAbsent(m.Node) && !slices.ContainsFunc(unreachable, same) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// candidates returns the other members with the role. all is the result of members. Of the nodes of other
// zones, a gateway must know about the gateways, and the node that may begin a pruning round about the
// node that may come before it.
func (t topology) candidates(all core.Members) (found []core.Candidate) {
	for _, m := range t.view.Members() {
		if m.Node != t.self && m.HasRole(t.cfg.Role) {
			found = append(found, core.Candidate{Node: m.Node, Up: m.UpNumber > 0, Local: true, Probe: true})
		}
	}
	before := func(n membership.Node) bool { return n.Compare(t.self) < 0 && !t.isAbsent(n) }
	isGateway := slices.Contains(all.Gateways, t.self)
	for i, z := range t.zones() {
		first := !z.Unreachable && !slices.ContainsFunc(all.Peers, before)
		for _, m := range z.View().Members() {
			if !m.HasRole(t.cfg.Role) {
				continue
			}
			probe := isGateway && slices.Contains(all.Zones[i].Gateways, m.Node)
			if first && before(m.Node) {
				probe, first = true, false
			}
			found = append(found, core.Candidate{Node: m.Node, Up: m.UpNumber > 0, Probe: probe})
		}
	}
	return found
}
