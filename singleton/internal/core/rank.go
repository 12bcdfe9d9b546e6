package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/roster"
)

// Rank is a host's position in the order of succession. The host with the lowest rank, called the
// first host, runs the instance. A host's initial rank is its up-number with round 0, so the oldest
// host is first.
//
// If the first host can't run the instance, it yields: it stops its instance, raises its rank above
// that of a host that can, and announces the new rank. A rank never decreases, and never changes
// while its host runs an instance. So the rank that another host knows is a lower bound, and lost
// or late announcements only delay a start. Epochs are derived from ranks, so they keep growing
// even if a host that has yielded becomes first again.
//
// A host yields only to hosts that have answered [Unfit] or a load survey.
type Rank struct {
	// Behind is the primary key of the order in which hosts take over the singleton, lowest first.
	// It is initially the host's own up-number. A host that gives up the singleton copies the value
	// of the host that is to replace it.
	Behind uint64
	// Round breaks ties between hosts with the same Rank.Behind: the host with the lower round
	// takes over the singleton first. It is initially 0. A host that gives up the singleton chooses
	// a round that is larger than all rounds it knows.
	Round uint64
}

func (r Rank) compare(o Rank) int {
	return cmp.Or(cmp.Compare(r.Behind, o.Behind), cmp.Compare(r.Round, o.Round))
}

const (
	// roundShift is the bit position of Rank.Round in an epoch's Count. It leaves 2³² values per
	// round for numbering the instances and the grants of a shard coordinator.
	roundShift = 32
	// announceAfter is the interval, as a multiple of Settings.Retry, at which a host that has
	// given up the singleton resends its new position in the order of succession to other hosts.
	announceAfter = 4
	// broadcasts is the number of times that a host announces its new rank to all hosts that may
	// precede it. Later announcements go only to the first host and to one other host in rotation,
	// so that an idle node's traffic doesn't grow with the cluster.
	broadcasts = 3
)

// succession holds the core's state for changing the order in which hosts take over the instance;
// see [Rank]. With the zero value, hosts are ordered by age.
type succession struct {
	// ranks maps each host that has given up the singleton to its new position in the order in
	// which hosts take over.
	ranks      map[membership.Node]Rank
	announceAt time.Time
	// announced counts how often this node has sent other hosts its current position in the order
	// in which they take over the singleton.
	announced int

	// answers records, for each host that has answered Unfit, whether it could run the instance. It
	// is nil unless this node is looking for a replacement.
	answers   map[membership.Node]bool
	inquireAt time.Time
	// volunteer is the rank of the host that was able to take over the instance at the previous
	// check, or zero if no host was.
	volunteer Rank
	// yieldTo is the position, in the order in which hosts take over the singleton, behind which
	// this node will move once its instance has stopped. It is zero unless this node is giving up
	// the singleton.
	yieldTo Rank
	// yieldFor is the host to which this node is moving, or last moved, the instance to balance the
	// load. It may be zero.
	yieldFor membership.Node
	passing  move
}

func (c *Core) rankOf(m membership.Member) Rank {
	return cmp.Or(c.ranks[m.Node], Rank{Behind: m.UpNumber})
}

func (c *Core) compareHosts(a, b membership.Member) int {
	return cmp.Or(c.rankOf(a).compare(c.rankOf(b)), membership.CompareAge(a, b))
}

// order returns the hosts in the order of succession. The caller must not change the slice.
func (c *Core) order() []membership.Member {
	if len(c.ranks) == 0 {
		return c.Roster.Hosts()
	}
	return slices.SortedFunc(slices.Values(c.Roster.Hosts()), c.compareHosts)
}

// nextEpoch returns the epoch of an instance that starts now.
func (c *Core) nextEpoch() actor.Epoch {
	own := c.rankOf(c.Roster.Self())
	return actor.Epoch{Cluster: c.created, Node: own.Behind, Count: own.Round<<roundShift + c.starts}
}

// Fit cancels the search for a replacement host that [Core.Unfit] began. The manager calls it when
// this node can run the instance, or doesn't have to.
func (c *Core) Fit() { c.answers, c.volunteer = nil, Rank{} }

// Unfit notifies the core that this node still can't run the singleton. If it is this node's turn
// to run it, the core asks the other hosts whether they could, at most once per Settings.Retry.
//
// The core gives up the singleton only after two consecutive checks have found such a host. One
// check isn't enough: when the lease store recovers from an outage, another host may merely notice
// first, and the singleton would move needlessly.
func (c *Core) Unfit(now time.Time) {
	if c.phase != phaseOldest || now.Before(c.inquireAt) {
		return
	}
	c.inquireAt = now.Add(c.Retry)
	before := c.volunteer
	c.volunteer = c.firstFit()
	if c.volunteer != (Rank{}) && before != (Rank{}) {
		c.yieldTo, c.yieldFor = c.volunteer, membership.Node{}
		c.Fit()
		c.advance(now)
		return
	}
	if c.answers == nil {
		c.answers = map[membership.Node]bool{}
	}
	for _, m := range c.order() {
		if m.Status.IsUp() {
			c.send(m.Node, Unfit{From: c.Self})
		}
	}
}

// firstFit returns the rank of the earliest host in the order of succession that has reported that
// it can run the instance. It returns zero if there is none, or if an earlier host hasn't answered,
// because a silent host may never start the singleton.
func (c *Core) firstFit() Rank {
	for _, m := range c.order() {
		fit, answered := c.answers[m.Node]
		switch {
		case m.Node == c.Self || c.cleared[m.Node] || !m.Status.IsUp():
		case !answered:
			return Rank{}
		case fit:
			return c.rankOf(m)
		}
	}
	return Rank{}
}

// yieldIfStopped moves this node back in the order in which hosts take over the singleton, and
// announces the new position to other hosts. It does nothing unless this node has decided to give
// up the singleton and runs no instance.
func (c *Core) yieldIfStopped(now time.Time) {
	if c.yieldTo == (Rank{}) || c.running != notRunning {
		return
	}
	own := Rank{Behind: c.yieldTo.Behind}
	for _, r := range c.ranks { //det:ok the maximum has no order
		own.Round = max(own.Round, r.Round)
	}
	own.Round++
	c.ranks[c.Self], c.yieldTo = own, Rank{}
	c.announceAt, c.announced = now, 0
	c.announce(now)
}

// announce sends this node's position in the singleton's order of succession to the hosts that may
// precede it. It does so only if this node has given up the singleton, and an announcement is due.
func (c *Core) announce(now time.Time) {
	own, yielded := c.ranks[c.Self]
	if !yielded || now.Before(c.announceAt) || c.phase == phaseEnded {
		return
	}
	c.announceAt = now.Add(announceAfter * c.Retry)
	ahead := slices.DeleteFunc(slices.Clone(c.order()), func(m membership.Member) bool {
		return m.Node == c.Self || m.UpNumber > own.Behind || !m.Status.IsUp()
	})
	for i, m := range ahead {
		if c.announced < broadcasts || i == 0 || i == 1+c.announced%(len(ahead)-1) {
			c.send(m.Node, Yielded{From: c.Self, Rank: own, For: c.yieldFor})
		}
	}
	c.announced++
}

// learnRank records the new rank that another host has announced in m, unless the announcement is
// outdated.
func (c *Core) learnRank(now time.Time, m Yielded) {
	if host, ok := c.Roster.Host(m.From); ok && m.From != c.Self && m.Rank.compare(c.rankOf(host)) > 0 {
		c.ranks[m.From] = m.Rank
		if m.Rank.Round >= c.passing.behind.Round { // else the announcement belongs to an earlier move
			c.passing = move{to: m.For, behind: m.Rank, until: now.Add(moveWithin * c.Retry)}
		}
		c.advance(now)
	}
}

// redirect forwards m, a proxy's query for the singleton's location, to the host that should run
// the singleton. It does so only if this node has given up the singleton, and is needed because
// proxies query only the oldest hosts. It first sends this node's position in the order of
// succession, so that the receiver doesn't forward the query back.
func (c *Core) redirect(m Where) {
	own, yielded := c.ranks[c.Self]
	if !yielded {
		return
	}
	order := c.order()
	first := slices.IndexFunc(order, func(h membership.Member) bool { return h.Status.IsUp() && !c.cleared[h.Node] })
	if first >= 0 && c.rankOf(order[first]).compare(own) < 0 && order[first].Node != m.From {
		c.send(order[first].Node, Yielded{From: c.Self, Rank: own, For: c.yieldFor})
		c.send(order[first].Node, m)
	}
}

// forgetRanks deletes the ranks of removed hosts whose removal margin has passed.
func (c *Core) forgetRanks(now time.Time) {
	maps.DeleteFunc(c.ranks, func(n membership.Node, _ Rank) bool {
		return n != c.Self && c.Roster.Status(n) == membership.Removed &&
			!slices.ContainsFunc(c.Roster.Gone(now, c.Margin), func(g roster.Gone) bool { return g.Node == n })
	})
}
