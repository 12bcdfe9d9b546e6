package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/treap"
)

// Zone is another zone that has the data.
type Zone struct {
	// Nodes are all its members.
	Nodes []membership.Node
	// Gateways are those that exchange data with other zones, oldest first; none while the zone
	// can't be reached.
	Gateways []membership.Node
}

// crossZone is what a node needs for the exchange with other zones.
type crossZone struct {
	unknown  bool              // there are other zones, but this node hasn't heard of any yet
	gateways []membership.Node // of this zone, oldest first
	zones    []Zone
	nodes    []membership.Node // of all these zones, sorted
	exports  treap.Map[Item]   // changes of this zone that the others haven't been sent
	imports  []Item            // changes of others that this zone hasn't been sent
}

func crossZoneOf(m Members) crossZone {
	a := crossZone{unknown: m.ZonesUnknown, gateways: slices.Clone(m.Gateways), zones: slices.Clone(m.Zones)}
	for _, z := range a.zones {
		a.nodes = append(a.nodes, z.Nodes...)
	}
	slices.SortFunc(a.nodes, membership.Node.Compare)
	return a
}

func (a *crossZone) has(n membership.Node) bool { return contains(a.nodes, n) }

func (a *crossZone) reachable() (zones []Zone) {
	for _, z := range a.zones {
		if len(z.Gateways) > 0 {
			zones = append(zones, z)
		}
	}
	return zones
}

// forward notes who else needs a change that was new to this node: the nodes of this zone if it came
// from another one, or the other zones. Only the first gateway tells them. If that fails, they find
// out by comparing.
func (c *Core) forward(from membership.Node, i Item) {
	a := &c.crossZone
	switch {
	case a.has(from):
		a.imports = append(a.imports, i)
	case len(a.gateways) > 0 && a.gateways[0] == c.cfg.Self && len(a.reachable()) > 0:
		a.exports = c.coalesce(a.exports, i)
	}
}

// forwardImports sends the nodes of this zone what has come from another one.
func (c *Core) forwardImports(out *Output) {
	if len(c.crossZone.imports) == 0 {
		return
	}
	for items := range c.batches(c.crossZone.imports, out) {
		for _, peer := range slices.Concat(c.peers, c.weak) {
			out.send(peer, Imports{items})
		}
	}
	c.crossZone.imports = nil
}

// export sends the other zones what has changed in this one.
func (c *Core) export(out *Output) {
	if c.crossZone.exports.Len() == 0 {
		return
	}
	items := values(c.crossZone.exports)
	c.crossZone.exports = treap.Map[Item]{}
	for batch := range c.batches(items, out) {
		for _, z := range c.crossZone.reachable() {
			out.send(z.Gateways[0], Changes{Items: batch})
		}
	}
}

// maxParts is how many parts that differ are compared key by key after one comparison of sums.
const maxParts = 4

// compareZones sends a gateway of another zone the sums of all parts of the keys. Each gateway does
// so from time to time: all together about once in [Config.GossipEvery], however many they are.
func (c *Core) compareZones(out *Output) {
	zones := c.crossZone.reachable()
	if len(zones) == 0 || !slices.Contains(c.crossZone.gateways, c.cfg.Self) || c.cfg.Random.IntN(len(c.crossZone.gateways)) > 0 {
		return
	}
	gateways := zones[c.cfg.Random.IntN(len(zones))].Gateways
	to := gateways[c.cfg.Random.IntN(len(gateways))]
	out.send(to, Sums{c.sums(to, c.parts())})
}

// sums returns a sum of the values for each part of the keys. Deleted keys don't count, since
// nodes forget them at different times.
func (c *Core) sums(to membership.Node, parts uint32) []uint64 {
	sums, incremental := make([]uint64, parts), contains(c.greeted, to)
	for _, s := range c.slots {
		if s.Value != nil {
			sums[s.hash%uint64(parts)] += s.digestFor(incremental)
		}
	}
	return sums
}

// answerSums answers with the digests of some parts that differ.
func (c *Core) answerSums(now time.Time, from membership.Node, m Sums, out *Output) {
	parts := uint32(len(m.Sums))
	if own := c.parts(); own > parts { // its parts are too large for this node's keys
		out.send(from, Sums{c.sums(from, own)})
		return
	}
	var differ []uint32
	for part, sum := range c.sums(from, parts) {
		if sum != m.Sums[part] {
			differ = append(differ, uint32(part))
		}
	}
	c.cfg.Random.Shuffle(len(differ), func(i, j int) { differ[i], differ[j] = differ[j], differ[i] })
	for _, part := range differ[:min(len(differ), maxParts)] {
		out.send(from, c.digests(now, from, part, parts))
	}
}

// coalesce adds a change to others that wait to be sent.
func (c *Core) coalesce(changes treap.Map[Item], i Item) treap.Map[Item] {
	if was, known := changes.Get(i.Key); known {
		i = was.join(i, &c.retired)
	}
	return changes.Set(i.Key, i)
}

func values(m treap.Map[Item]) (items []Item) {
	for _, i := range m.All() {
		items = append(items, i)
	}
	return items
}
