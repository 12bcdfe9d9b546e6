package clustermetrics

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// fanOut is the number of random peers that a node gossips to after each sample. In a cluster
	// of up to four nodes that reaches everyone; in larger ones, a report takes several rounds to
	// spread.
	fanOut = 3
	// maxReports is the maximum number of load reports in one gossip message.
	maxReports = 256
)

// report is the load of one node, in the form in which it is gossiped.
type report struct {
	Node membership.Node
	// Seq increases with each sample that the node takes. A report replaces an earlier one for the
	// same node only if its Seq is higher.
	Seq  uint64
	Load Load
}

func compareReports(a, b report) int { return a.Node.Compare(b.Node) }

// core holds the load reports that a node knows, and decides what to gossip to which peers. It has
// no clock and performs no I/O; the collector sends the messages.
type core struct {
	self     membership.Node
	halfLife time.Duration
	random   *rand.Rand

	peers   []membership.Node // other nodes that exchange metrics, sorted
	known   []report          // latest report of each peer and of this node, sorted by node
	sampled time.Time
}

// sample adds the measurement l to this node's moving average. It returns the peers to gossip to,
// and the reports to send them.
func (c *core) sample(now time.Time, l Load) (to []membership.Node, gossipPayload []report) {
	own := report{Node: c.self, Load: l.clamped()}
	at, ok := c.find(c.self)
	if ok {
		own = c.known[at]
		own.Load = own.Load.average(l.clamped(), now.Sub(c.sampled), c.halfLife)
	}
	own.Seq++
	c.sampled = now
	c.put(at, ok, own)
	return c.randomPeers(), c.gossipPayload(own)
}

// randomPeers returns up to fanOut peers, chosen at random.
func (c *core) randomPeers() []membership.Node {
	to := slices.Clone(c.peers)
	c.random.Shuffle(len(to), func(i, j int) { to[i], to[j] = to[j], to[i] })
	return to[:min(len(to), fanOut)]
}

// gossipPayload returns the reports for one gossip message: own, followed by the reports of all
// other nodes, or by a random selection if they would exceed maxReports.
func (c *core) gossipPayload(own report) []report {
	others := slices.DeleteFunc(slices.Clone(c.known), func(r report) bool { return r.Node == c.self })
	if len(others) >= maxReports {
		c.random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
		others = others[:maxReports-1]
	}
	return append([]report{own}, others...)
}

// merge stores the reports from a peer's gossip, and reports whether any of them was new. It
// ignores reports about this node, and about nodes that aren't currently its peers.
func (c *core) merge(gossipPayload []report) (changed bool) {
	for _, r := range gossipPayload {
		at, ok := c.find(r.Node)
		if ok && r.Seq <= c.known[at].Seq || !ok && !c.isPeer(r.Node) || r.Node == c.self {
			continue
		}
		c.put(at, ok, r)
		changed = true
	}
	return changed
}

// setNodes sets the nodes that exchange metrics, and removes the reports of former peers. It
// reports whether it removed any.
func (c *core) setNodes(nodes []membership.Node) (changed bool) {
	c.peers = slices.DeleteFunc(slices.Clone(nodes), func(n membership.Node) bool { return n == c.self })
	slices.SortFunc(c.peers, membership.Node.Compare)
	before := len(c.known)
	c.known = slices.DeleteFunc(c.known, func(r report) bool { return r.Node != c.self && !c.isPeer(r.Node) })
	return len(c.known) < before
}

func (c *core) find(n membership.Node) (at int, ok bool) {
	return slices.BinarySearchFunc(c.known, report{Node: n}, compareReports)
}

// put stores r in c.known. at and replace are the results of find for r's node: the index, and
// whether an older report is there.
func (c *core) put(at int, replace bool, r report) {
	if !replace {
		c.known = slices.Insert(c.known, at, r)
	}
	c.known[at] = r
}

func (c *core) isPeer(n membership.Node) bool {
	_, ok := slices.BinarySearchFunc(c.peers, n, membership.Node.Compare)
	return ok
}

// loads returns the latest known load of each node, in a new slice that is sorted by node.
func (c *core) loads() []NodeLoad {
	all := make([]NodeLoad, len(c.known))
	for i, r := range c.known {
		all[i] = NodeLoad{r.Node, r.Load}
	}
	return all
}
