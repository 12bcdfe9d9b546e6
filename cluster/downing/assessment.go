package downing

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// assessment is a node's evaluation of one view: which members can't talk, and which ones
// the strategy would keep. Comparing two assessments shows whether a change is a reason to
// wait longer.
type assessment struct {
	graph         *graph
	pairs         [][2]membership.Node // broken pairs of members that count
	counted       []membership.Node    // members that count
	downed        int                  // number of members declared dead but not removed yet
	decision      Decision
	survivors     []membership.Node // members that count and would survive
	loses         bool              // the viewing node counts and would not survive
	cannotSurvive bool              // it would not survive whichever other links broke
}

// assess returns the assessment of a view. It only asks the strategy if something has
// changed, since the search for the largest group may take long.
func (r *Resolver) assess(v membership.View) assessment {
	if r.seen.graph.isOf(v) {
		return r.seen
	}
	g := newGraph(v, "")
	s := assessment{graph: g, pairs: g.pairs(), counted: g.counted(), downed: len(g.downed)}
	if g.whole() || !g.has(v.Self) {
		return s
	}
	if r.seen.graph != nil && s.equal(r.seen) && r.seen.decision.Verdict != Nothing {
		s = r.seen
		s.graph = g
		return s
	}
	s.decision = r.strategy.Decide(v)
	survives := func(n membership.Node) bool { return !slices.Contains(s.decision.Down, n) }
	if lease, ok := r.strategy.(LeaseMajority); ok && s.decision.Verdict == AskLease {
		if _, first := lease.decide(v); first != nil {
			survives = func(n membership.Node) bool { return slices.Contains(first, n) }
		}
	}
	for _, n := range s.counted {
		if survives(n) {
			s.survivors = append(s.survivors, n)
		}
	}
	s.loses = slices.Contains(s.counted, v.Self) && !survives(v.Self)
	s.cannotSurvive = s.loses && r.cannotSurvive(g, v)
	return s
}

// cannotSurvive reports whether the strategy would down the viewing node even in the best case:
// it can still talk to all members it reaches now, and no other members can talk to each
// other.
func (r *Resolver) cannotSurvive(g *graph, v membership.View) bool {
	self := slices.IndexFunc(g.members, func(m membership.Member) bool { return m.Node == v.Self })
	own, ok := g.largest([]int{self}, nil)
	if !ok {
		return false
	}
	var broken [][2]membership.Node
	for i, m := range g.members {
		for j, o := range g.members[:i] {
			if !own[i] || !own[j] {
				broken = append(broken, [2]membership.Node{o.Node, m.Node})
			}
		}
	}
	best := membership.ViewOf(membership.Assemble(v.Created, v.Members(), broken...), v.Self)
	return slices.Contains(r.strategy.Decide(best).Down, v.Self)
}

// equal reports whether two views look the same to a strategy.
func (s assessment) equal(o assessment) bool {
	return s.downed == o.downed && slices.Equal(s.pairs, o.pairs) &&
		slices.EqualFunc(s.graph.members, o.graph.members, func(a, b membership.Member) bool { return a.Node == b.Node && a.Status == b.Status })
}

// delays reports whether the changes since before are a reason to restart the wait. A node
// that would survive waits until nothing changes among the members that count. A node that
// would lose must not decide later than the surviving side, which doesn't hear of changes
// on the losing side. So the losing side only considers changes between the survivors and
// the rest, which the survivors see as well.
func (s assessment) delays(before assessment, g *graph) bool {
	if !s.loses || !before.loses {
		return !slices.Equal(s.pairs, before.pairs) || !slices.Equal(s.counted, before.counted)
	}
	matters := func(p [2]membership.Node) bool {
		return len(s.survivors) == 0 || slices.Contains(s.survivors, p[0]) || slices.Contains(s.survivors, p[1])
	}
	appeared := func(p [2]membership.Node) bool { return !hasPair(before.pairs, p) && matters(p) }
	joined := func(n membership.Node) bool { return !slices.Contains(before.survivors, n) }
	return slices.ContainsFunc(s.pairs, appeared) || slices.ContainsFunc(g.recovered(before), matters) ||
		slices.ContainsFunc(s.survivors, joined)
}

// leavesBehind reports whether the next view downs all members that count at once, but not the viewing node. The member that
// decided so didn't know that node yet. Some of the downed members may never hear of the decision, and keep running.
func (s assessment) leavesBehind(next membership.View) bool {
	downed := false
	for _, n := range s.counted {
		m, member := next.Member(n)
		if member && m.Status != membership.Down {
			return false
		}
		downed = downed || member
	}
	return downed && len(s.counted) > 1
}

// keepsLosing reports whether the viewing node loses to other members as before, and no link has recovered.
func (s assessment) keepsLosing(before assessment) bool {
	return s.loses && before.loses && len(s.survivors) > 0 && len(s.graph.recovered(before)) == 0
}

// recovered returns the pairs that couldn't talk before and can now.
func (g *graph) recovered(before assessment) [][2]membership.Node {
	var out [][2]membership.Node
	now := g.pairs()
	for _, p := range before.pairs {
		if !hasPair(now, p) && g.has(p[0]) && g.has(p[1]) {
			out = append(out, p)
		}
	}
	return out
}

// hasPair reports whether pairs contains p. They must be sorted as by [graph.pairs].
func hasPair(pairs [][2]membership.Node, p [2]membership.Node) bool {
	_, ok := slices.BinarySearchFunc(pairs, p, comparePairs)
	return ok
}

func comparePairs(a, b [2]membership.Node) int { return cmp.Or(a[0].Compare(b[0]), a[1].Compare(b[1])) }

func (g *graph) has(n membership.Node) bool {
	_, ok := slices.BinarySearchFunc(g.members, n, func(m membership.Member, n membership.Node) int { return m.Compare(n) })
	return ok
}

// counted returns the members that count.
func (g *graph) counted() []membership.Node {
	var out []membership.Node
	for i, m := range g.members {
		if g.counts[i] {
			out = append(out, m.Node)
		}
	}
	return out
}
