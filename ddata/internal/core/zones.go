package core

import (
	"maps"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/treap"
)

// Zone describes another zone that replicates the data.
type Zone struct {
	// Nodes are the zone's members that have the data's role.
	Nodes []membership.Node
	// Bridges are the zone's nodes that exchange data with other zones, oldest first. The list is
	// empty while the zone is unreachable.
	Bridges []membership.Node
}

// crossZone holds the state of the replication between this zone and other zones.
type crossZone struct {
	unknown bool              // whether other zones are configured but none is known yet
	bridges []membership.Node // local nodes that talk to other zones, oldest first
	zones   []Zone
	nodes   []membership.Node // members of all other zones, sorted
	exports treap.Map[Item]   // local zone's changes waiting to be sent to other zones
	// exportBytes is an upper bound for the encoded size of exports.
	exportBytes int
	imports     []Item // other zones' changes waiting to be sent to local peers
}

func crossZoneOf(m Members) crossZone {
	a := crossZone{unknown: m.ZonesUnknown, bridges: slices.Clone(m.Bridges), zones: slices.Clone(m.Zones)}
	for _, z := range a.zones {
		a.nodes = append(a.nodes, z.Nodes...)
	}
	slices.SortFunc(a.nodes, membership.Node.Compare)
	return a
}

func (a *crossZone) has(n membership.Node) bool { return contains(a.nodes, n) }

func (a *crossZone) reachable() (zones []Zone) {
	for _, z := range a.zones {
		if len(z.Bridges) > 0 {
			zones = append(zones, z)
		}
	}
	return zones
}

// forward queues the change i, which was new to this node, for replication across zones. If the
// change came from another zone, it is queued for the local peers. Otherwise it is queued for the
// other zones, but only if this node is the oldest of those that exchange data with other zones.
// Gossip repairs any forwarded changes that are lost.
func (c *Core) forward(from membership.Node, i Item, out *Output) {
	a := &c.crossZone
	switch {
	case a.has(from):
		a.imports = append(a.imports, i)
	case len(a.bridges) > 0 && a.bridges[0] == c.cfg.Self && len(a.reachable()) > 0:
		size := i.sizeBound()
		if a.exportBytes+size > c.cfg.ItemBytes {
			c.export(out) // the merged deltas of a key might not fit into a message
		}
		a.exports, a.exportBytes = c.coalesce(a.exports, i), a.exportBytes+size
	}
}

// forwardImports sends the changes that were received from other zones to the nodes of this zone.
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

// export sends this zone's queued changes to one node of each reachable zone: the oldest of its
// [Zone.Bridges].
func (c *Core) export(out *Output) {
	if c.crossZone.exports.Len() == 0 {
		return
	}
	items := values(c.crossZone.exports)
	c.crossZone.exports, c.crossZone.exportBytes = treap.Map[Item]{}, 0
	for batch := range c.batches(items, out) {
		for _, z := range c.crossZone.reachable() {
			out.send(z.Bridges[0], Changes{Items: batch})
		}
	}
}

// maxParts is the maximum number of differing partitions whose digests are sent in reply to one
// [Sums] message.
const maxParts = 4

// compareZones starts a round of gossip between zones, if this node is one of the n local nodes
// that exchange data with other zones. It sends the checksums of all key partitions to a random
// counterpart in another zone. Each node sends with probability 1/n, so the zone as a whole sends
// about once per [Config.GossipEvery].
func (c *Core) compareZones(out *Output) {
	zones := c.crossZone.reachable()
	if len(zones) == 0 || !slices.Contains(c.crossZone.bridges, c.cfg.Self) || c.cfg.Random.IntN(len(c.crossZone.bridges)) > 0 {
		return
	}
	bridges := zones[c.cfg.Random.IntN(len(zones))].Bridges
	to := bridges[c.cfg.Random.IntN(len(bridges))]
	out.send(to, Sums{c.sums(to, c.parts())})
}

// sums divides the keys into parts hash partitions, and returns the checksum of each for comparison
// with the given node. Tombstones are excluded, because nodes drop them at different times.
func (c *Core) sums(to membership.Node, parts uint32) []uint64 {
	sums, incremental := make([]uint64, parts), contains(c.greeted, to)
	for _, s := range c.slots {
		if s.Value != nil {
			sums[s.hash%uint64(parts)] += s.digestFor(incremental) + uint64(c.markFor(s.Key, to))
		}
	}
	return sums
}

// answerSums compares another zone's checksums with the local ones, and replies with the digests of
// up to maxParts partitions that differ.
func (c *Core) answerSums(now time.Time, from membership.Node, m Sums, out *Output) {
	parts := uint32(len(m.Sums))
	if own := c.parts(); own > parts { // this node has more keys, and needs finer partitions
		out.send(from, Sums{c.sums(from, own)})
		return
	}
	var differ []uint32
	for part, sum := range c.sums(from, parts) {
		if sum != m.Sums[part] {
			differ = append(differ, uint32(part))
		}
	}
	// Only the digests of single keys can end an omission, and equal marks cancel out in the sums.
	for _, key := range slices.Sorted(maps.Keys(c.omitted)) {
		if part := uint32(xxhash.Sum64String(key) % uint64(parts)); !slices.Contains(differ, part) {
			differ = append(differ, part)
		}
	}
	c.cfg.Random.Shuffle(len(differ), func(i, j int) { differ[i], differ[j] = differ[j], differ[i] })
	for _, part := range differ[:min(len(differ), maxParts)] {
		out.send(from, c.digests(now, from, part, parts))
	}
}

// coalesce returns changes with i added. If changes already holds a delta for i's key, the two are
// merged.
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
