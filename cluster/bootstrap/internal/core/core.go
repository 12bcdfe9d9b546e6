package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
)

// PointsMax is the maximum number of contact points that a node keeps. A node that learns of more
// doesn't form a cluster.
const PointsMax = 500

// Config configures a [Core].
type Config struct {
	Self     membership.Node
	Cluster  string
	Required int           // nodes needed to form a cluster, including this one
	Margin   time.Duration // how long the contact points must be stable to form a cluster
	Fresh    time.Duration // maximum age of an answer, measured from sending the probe
	JoinOnly bool          // set if this node must never form a cluster
	// IgnoreSilent allows this node to form a cluster even if some contact points don't answer its
	// probes.
	IgnoreSilent bool
}

// Answer is a node's response to a bootstrap probe. It describes the node, and lists the seed nodes
// or contact points that the node knows.
type Answer struct {
	Node     membership.Node
	Cluster  string
	Member   bool     // whether the answering node is in a cluster
	JoinOnly bool     // set if the answering node never forms a cluster
	Seeds    []string // addresses of members through which others can join
	Points   []string // contact points that the answering node has seen itself
}

// point is the record of one contact point: an HTTP address at which a node may answer probes.
type point struct {
	addr string
	// lastSeen is when the contact point last appeared in a lookup, answered a probe, or probed
	// this node.
	lastSeen     time.Time
	lastReported time.Time // when another node's answer last listed the contact point
	asked        time.Time // when the last answered probe was sent; zero if none
	answer       Answer
	lastFailure  string // why the last probe failed; "" if it was answered
}

// Core records the results of a node's lookups and probes, and decides from them whether to join or
// form a cluster.
type Core struct {
	cfg    Config
	points []point // known contact points, sorted by address
	// lastLookup is when a lookup of the contact points last succeeded, or zero if none has.
	lastLookup  time.Time
	lastFailure string // error of the last lookup of contact points; "" on success
	// changed is when a contact point was last added, or a different node answered at one. This
	// node forms no cluster until Config.Margin has passed since then.
	changed     time.Time
	lastAttempt time.Time // when this node last tried to join or form a cluster
	forming     bool      // whether that attempt was to form one
}

// New returns the core of a node that has found nothing yet.
func New(cfg Config) *Core { return &Core{cfg: cfg} }

// Listed records that a lookup has succeeded, and returned the contact points addrs.
func (c *Core) Listed(now time.Time, addrs []string) {
	c.lastLookup, c.lastFailure = now, ""
	for _, a := range addrs {
		c.at(now, a).lastSeen = now
	}
}

// LookupFailed records that a lookup has failed.
func (c *Core) LookupFailed(why string) { c.lastFailure = why }

// AskedBy records that another node has probed this one. from is that node's contact point, which
// is added to the known contact points, or kept from expiring.
func (c *Core) AskedBy(now time.Time, from string) { c.at(now, from).lastSeen = now }

// Answered records a, the answer of the contact point addr. asked is the time at which the probe
// was sent.
func (c *Core) Answered(now, asked time.Time, addr string, a Answer) {
	p := c.at(now, addr)
	if p.answer.Node != a.Node || p.answer.Cluster != a.Cluster {
		c.changed = now
	}
	p.lastSeen, p.asked, p.answer, p.lastFailure = now, asked, a, ""
	if a.Cluster != c.cfg.Cluster {
		return
	}
	for _, other := range a.Points {
		c.at(now, other).lastReported = now
	}
}

// Silent records that a probe of the contact point addr failed, and why.
func (c *Core) Silent(addr, why string) {
	if i, ok := c.find(addr); ok {
		c.points[i].lastFailure = why
	}
}

// Points removes the expired contact points, and returns the others, which the caller should probe.
func (c *Core) Points(now time.Time) []string {
	c.forget(now)
	var all []string
	for _, p := range c.points {
		all = append(all, p.addr)
	}
	return all
}

// Known returns the contact points to include in this node's answers to probes. It omits those that
// this node knows only from other nodes' answers. Otherwise nodes would keep reporting a dead
// contact point to each other, and it would never expire.
func (c *Core) Known(now time.Time) []string {
	var all []string
	for _, p := range c.points {
		if now.Sub(p.lastSeen) <= c.cfg.Margin && !c.otherCluster(p) {
			all = append(all, p.addr)
		}
	}
	return all
}

// Own returns this node's own contact point, which it recognises by having answered its own probe.
// It returns "" until that has happened.
func (c *Core) Own() string {
	for _, p := range c.points {
		if p.answer.Node == c.cfg.Self {
			return p.addr
		}
	}
	return ""
}

// at returns the record of the contact point addr, and adds one if addr is new. If PointsMax is
// reached, the new record isn't kept.
func (c *Core) at(now time.Time, addr string) *point {
	i, ok := c.find(addr)
	if !ok {
		// Restart the margin even if the point isn't kept. That stops a node with too many contact
		// points from forming a cluster.
		c.changed = now
		if len(c.points) >= PointsMax {
			return new(point)
		}
		c.points = slices.Insert(c.points, i, point{addr: addr})
	}
	return &c.points[i]
}

func (c *Core) find(addr string) (int, bool) {
	return slices.BinarySearchFunc(c.points, addr, func(p point, addr string) int { return memberdata.CompareAddr(p.addr, addr) })
}

// otherCluster reports whether the node at p has a different cluster name from this node.
func (c *Core) otherCluster(p point) bool {
	return !p.asked.IsZero() && p.answer.Cluster != c.cfg.Cluster
}

// forget removes the contact points that this node hasn't seen, and no other node has reported, for
// longer than Config.Margin. While lookups fail, it removes none, because this node may be the one
// that is cut off.
func (c *Core) forget(now time.Time) {
	if !c.lookedUp(now) {
		return
	}
	c.points = slices.DeleteFunc(c.points, func(p point) bool {
		return now.Sub(p.lastSeen) > c.cfg.Margin && now.Sub(p.lastReported) > c.cfg.Margin
	})
}

// lookedUp reports whether a lookup of the contact points has succeeded within the last
// Config.Margin.
func (c *Core) lookedUp(now time.Time) bool {
	return !c.lastLookup.IsZero() && now.Sub(c.lastLookup) <= c.cfg.Margin
}
