package core

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/roster"
)

// Rank is a host's position in the order of succession: the host with the lowest rank runs the
// instance. A host begins with its up-number and round 0, so the oldest host is first.
//
// A first host that can't run the instance yields: it stops its instance, raises its rank behind a
// host that can run one, and announces that rank. Ranks only grow, and never while their host runs
// an instance. So a rank that another host knows is a lower bound, and lost or late announcements
// only delay a start. Epochs follow ranks, so they also grow when a host that has yielded is first again.
//
// A host only yields to hosts that have answered [Unfit] or a survey. Hosts of release 0.3 don't answer, so
// their position relative to all other hosts stays that of their age.
type Rank struct {
	// Behind is the up-number behind which the host stands.
	Behind uint64
	// Round orders the hosts that stand behind one up-number. It is larger than all rounds that the
	// host knew when it yielded.
	Round uint64
}

func (r Rank) compare(o Rank) int {
	return cmp.Or(cmp.Compare(r.Behind, o.Behind), cmp.Compare(r.Round, o.Round))
}

const (
	// roundShift leaves each round 2³² counts, for its instances and for the grants of a shard coordinator.
	roundShift = 32
	// announceAfter is the time between repeats of a rank, in units of Settings.Retry.
	announceAfter = 4
	// broadcasts is how often a new rank goes to all hosts that may be ahead. Later repeats go to the first host, and to
	// one other host in turn, so that an idle node's messages don't grow with the cluster.
	broadcasts = 3
)

// succession is what a core knows about ranks. The zero value is the order of age.
type succession struct {
	ranks      map[membership.Node]Rank // of the hosts that have yielded
	announceAt time.Time
	announced  int // how often this node has announced its current rank

	answers   map[membership.Node]bool // to Unfit; nil unless this node is asking
	inquireAt time.Time
	volunteer Rank            // of the host that could take over at the previous inquiry; zero: none
	yieldTo   Rank            // this node stops its instance, and then moves behind this rank; zero: it doesn't
	yieldFor  membership.Node // the destination of the move for which this node yields, or has yielded last; may be zero
	passing   move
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

// Fit says that this node can run the instance, or needn't.
func (c *Core) Fit() { c.answers, c.volunteer = nil, Rank{} }

// Unfit says that this node still can't run the instance. If it is the first host, it asks the others.
// It yields at the second inquiry in a row that finds a fit host: when a store recovers for all hosts,
// the instance then stays here.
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

// firstFit returns the rank of the first host that can run the instance, or zero. All hosts before
// that host must have answered, because a silent host may never start the singleton.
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

// yieldIfStopped raises this node's rank once its instance has stopped.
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

// announce tells this node's rank to the hosts that may be ahead of it, if that is due.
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

// learnRank takes the rank of a host that has yielded.
func (c *Core) learnRank(now time.Time, m Yielded) {
	if host, ok := c.Roster.Host(m.From); ok && m.From != c.Self && m.Rank.compare(c.rankOf(host)) > 0 {
		c.ranks[m.From] = m.Rank
		if m.Rank.Round >= c.passing.behind.Round { // else the announcement belongs to an earlier move
			c.passing = move{to: m.For, behind: m.Rank, until: now.Add(moveWithin * c.Retry)}
		}
		c.advance(now)
	}
}

// redirect passes the question for the instance to the first host, if this node has yielded: proxies
// only ask the oldest hosts. The rank goes first, so that the question doesn't come back.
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

// forgetRanks drops the ranks of hosts for which no node waits any more.
func (c *Core) forgetRanks(now time.Time) {
	maps.DeleteFunc(c.ranks, func(n membership.Node, _ Rank) bool {
		return n != c.Self && c.Roster.Status(n) == membership.Removed &&
			!slices.ContainsFunc(c.Roster.Gone(now, c.Margin), func(g roster.Gone) bool { return g.Node == n })
	})
}
