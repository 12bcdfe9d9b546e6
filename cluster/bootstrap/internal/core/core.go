package core

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// PointsMax is how many contact points are remembered. A node that hears of more forms no
// cluster.
const PointsMax = 500

// Config configures a [Core].
type Config struct {
	Self     membership.Node
	Cluster  string
	Required int           // how many nodes must have been found, this one included
	Margin   time.Duration // how long nothing must have changed
	Fresh    time.Duration // how old an answer may be, counted from the question
	JoinOnly bool          // never form a cluster
	Partial  bool          // form one although some contact points are silent
}

// Answer is what a node says of itself and of the contact points that it knows.
type Answer struct {
	Node     membership.Node
	Cluster  string
	Member   bool     // it is in a cluster
	JoinOnly bool     // it never forms one
	Seeds    []string // addresses of members through which others can join
	Points   []string // contact points that it knows at first hand
}

// point is a contact point: an address at which a node may answer.
type point struct {
	addr         string
	lastSeen     time.Time // last listed by a lookup, answered, or asked this node
	lastReported time.Time // last named by another node
	asked        time.Time // when answer was asked for; zero: never answered
	answer       Answer
	lastFailure  string // why the last question has no answer
}

// Core is what a node knows about its contact points.
type Core struct {
	cfg         Config
	points      []point   // in the order of their addresses
	lastLookup  time.Time // end of the last successful lookup; zero: none
	lastFailure string    // why the last lookup failed
	changed     time.Time // when a contact point was added, or another node answered at one
	lastAttempt time.Time // when this node last tried to join or form a cluster
}

// New returns the core of a node that has found nothing yet.
func New(cfg Config) *Core { return &Core{cfg: cfg} }

// Listed records the result of a lookup.
func (c *Core) Listed(now time.Time, addrs []string) {
	c.lastLookup, c.lastFailure = now, ""
	for _, a := range addrs {
		c.at(now, a).lastSeen = now
	}
}

// NotListed records that a lookup has failed.
func (c *Core) NotListed(why string) { c.lastFailure = why }

// AskedBy records a question from the node with the contact point from.
func (c *Core) AskedBy(now time.Time, from string) { c.at(now, from).lastSeen = now }

// Answered records the answer to a question that was asked at the time asked.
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

// Silent records that a contact point hasn't answered.
func (c *Core) Silent(addr, why string) {
	if i, ok := c.find(addr); ok {
		c.points[i].lastFailure = why
	}
}

// Points returns the contact points to ask.
func (c *Core) Points(now time.Time) []string {
	c.forget(now)
	var all []string
	for _, p := range c.points {
		all = append(all, p.addr)
	}
	return all
}

// Known returns the contact points to tell others about. It omits points that only other nodes reported:
// otherwise nodes would keep reminding each other of a point that is gone.
func (c *Core) Known(now time.Time) []string {
	var all []string
	for _, p := range c.points {
		if now.Sub(p.lastSeen) <= c.cfg.Margin && !c.otherCluster(p) {
			all = append(all, p.addr)
		}
	}
	return all
}

// Own returns the contact point at which this node has answered itself, or "".
func (c *Core) Own() string {
	for _, p := range c.points {
		if p.answer.Node == c.cfg.Self {
			return p.addr
		}
	}
	return ""
}

// at returns the contact point at addr, which is added if it is new.
func (c *Core) at(now time.Time, addr string) *point {
	i, ok := c.find(addr)
	if !ok {
		c.changed = now
		if len(c.points) >= PointsMax {
			return new(point)
		}
		c.points = slices.Insert(c.points, i, point{addr: addr})
	}
	return &c.points[i]
}

func (c *Core) find(addr string) (int, bool) {
	return slices.BinarySearchFunc(c.points, addr, func(p point, addr string) int { return membership.CompareAddr(p.addr, addr) })
}

// otherCluster reports whether a node of another cluster answers at p.
func (c *Core) otherCluster(p point) bool {
	return !p.asked.IsZero() && p.answer.Cluster != c.cfg.Cluster
}

// forget removes the contact points without a sign of life for the stable margin. While
// lookups fail, it removes none: this node may be the one that is cut off.
func (c *Core) forget(now time.Time) {
	if !c.lookedUp(now) {
		return
	}
	c.points = slices.DeleteFunc(c.points, func(p point) bool {
		return now.Sub(p.lastSeen) > c.cfg.Margin && now.Sub(p.lastReported) > c.cfg.Margin
	})
}

// lookedUp reports whether a lookup has succeeded lately.
func (c *Core) lookedUp(now time.Time) bool {
	return !c.lastLookup.IsZero() && now.Sub(c.lastLookup) <= c.cfg.Margin
}
