package clustermetrics

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// fanOut is how many nodes are told after each sample. In a cluster of up to four, these
	// are all; in larger ones, news takes some rounds.
	fanOut = 3
	// maxReports is how many reports a message has at most.
	maxReports = 256
)

// report is the load of a node as nodes tell each other.
type report struct {
	Node membership.Node
	// Seq numbers the samples of the node. Of two reports the one with the higher number
	// counts.
	Seq  uint64
	Load Load
}

func compareReports(a, b report) int { return a.Node.Compare(b.Node) }

// core is what a node knows about loads, and decides which nodes to tell. It has no clock and no
// network; the collector carries out its output.
type core struct {
	self     membership.Node
	halfLife time.Duration
	random   *rand.Rand

	peers   []membership.Node // who else takes part, ordered
	known   []report          // one each, of peers and of this node, ordered by node
	sampled time.Time
}

// sample adds a sample of this node. It returns which nodes to tell, and what.
func (c *core) sample(now time.Time, l Load) (to []membership.Node, gossipPayload []report) {
	own := report{Node: c.self, Load: l.within()}
	at, ok := c.find(c.self)
	if ok {
		own = c.known[at]
		own.Load = own.Load.average(l.within(), now.Sub(c.sampled), c.halfLife)
	}
	own.Seq++
	c.sampled = now
	c.put(at, ok, own)
	return c.some(), c.gossipPayload(own)
}

// some returns random peers.
func (c *core) some() []membership.Node {
	to := slices.Clone(c.peers)
	c.random.Shuffle(len(to), func(i, j int) { to[i], to[j] = to[j], to[i] })
	return to[:min(len(to), fanOut)]
}

// gossipPayload returns this node's report and all others, or as many of them as a message may have,
// picked at random.
func (c *core) gossipPayload(own report) []report {
	others := slices.DeleteFunc(slices.Clone(c.known), func(r report) bool { return r.Node == c.self })
	if len(others) >= maxReports {
		c.random.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
		others = others[:maxReports-1]
	}
	return append([]report{own}, others...)
}

// merge takes what another node has told, and reports whether any of it was new. It ignores
// nodes that have gone, or that this one doesn't know yet.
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

// setNodes sets who takes part, and forgets all others. It reports whether that has changed
// what is known.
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

// put adds a report where find has looked, in place of an older one if there is one.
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

// loads returns what is known.
func (c *core) loads() []NodeLoad {
	all := make([]NodeLoad, len(c.known))
	for i, r := range c.known {
		all[i] = NodeLoad{r.Node, r.Load}
	}
	return all
}
