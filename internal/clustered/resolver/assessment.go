package resolver

import (
	"cmp"
	"slices"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/linkgraph"
)

// assessment is a node's evaluation of one view: which links are broken, and which members the
// strategy would keep. The resolver compares successive assessments to decide whether a change
// should postpone the downing decision.
type assessment struct {
	graph     *linkgraph.Graph
	pairs     [][2]membership.Node // broken links between active members, sorted
	counted   []membership.Node    // active members, sorted by node
	decision  downing.Decision
	survivors []membership.Node // active members that the strategy would keep
	loses     bool              // whether this node is active and would be downed
	// cannotSurvive is true if this node would be downed no matter which further links broke.
	cannotSurvive bool
}

// assess evaluates which links are broken in v, and which members the strategy would keep. It
// reuses the previous result if nothing relevant has changed, because the search for the largest
// connected group can be slow.
func (r *Resolver) assess(v membership.View) assessment {
	if r.seen.graph.IsOf(v) {
		return r.seen
	}
	g := linkgraph.New(v, "")
	s := assessment{graph: g, pairs: g.Pairs(), counted: g.Counted()}
	if g.Whole() || !g.Has(v.Self) {
		return s
	}
	if r.seen.graph != nil && s.equal(r.seen) && r.seen.decision.Verdict != downing.Nothing {
		s = r.seen
		s.graph = g
		return s
	}
	s.decision = r.strategy.Decide(v)
	survives := func(n membership.Node) bool { return !slices.Contains(s.decision.Down, n) }
	if lease, ok := r.strategy.(downing.LeaseMajority); ok && s.decision.Verdict == downing.AskLease {
		if first := goesFirst(lease, v); first != nil {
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

// cannotSurvive reports whether the strategy would down v.Self even in the best case for that node:
// its own group stays fully connected, and all other members lose all their links.
func (r *Resolver) cannotSurvive(g *linkgraph.Graph, v membership.View) bool {
	self := slices.IndexFunc(g.Members, func(m membership.Member) bool { return m.Node == v.Self })
	own, ok := g.Largest([]int{self}, nil)
	if !ok {
		return false
	}
	var broken [][2]membership.Node
	for i, m := range g.Members {
		for j, o := range g.Members[:i] {
			if !own[i] || !own[j] {
				broken = append(broken, [2]membership.Node{o.Node, m.Node})
			}
		}
	}
	best := membership.ViewOf(membership.Assemble(v.Created, v.Members(), broken...), v.Self)
	return slices.Contains(r.strategy.Decide(best).Down, v.Self)
}

// equal reports whether s and o have the same members, statuses and broken links, so that a
// strategy would treat them alike. The links of joining members matter too: a joining member that
// is cut off may be Up on the other side, and give that side the majority.
func (s assessment) equal(o assessment) bool {
	same := func(a, b membership.Member) bool { return a.Node == b.Node && a.Status == b.Status }
	return slices.EqualFunc(s.graph.View.Members(), o.graph.View.Members(), same) &&
		slices.EqualFunc(s.graph.Broken, o.graph.Broken, slices.Equal[[]int])
}

// delays reports whether to restart the timer that must expire before a downing decision. before is
// the previous assessment of the cluster, and s is the current one.
//
// Normally, any change of the active members or of their reachability restarts the timer. But if
// both assessments would down this node, only changes that involve a surviving member count. The
// survivors can't see changes within the losing side of a partition. If those changes restarted
// this node's timer, it would still be running after the survivors had downed it.
func (s assessment) delays(before assessment, g *linkgraph.Graph) bool {
	if !s.loses || !before.loses {
		return !slices.Equal(s.pairs, before.pairs) || !slices.Equal(s.counted, before.counted)
	}
	matters := func(p [2]membership.Node) bool {
		return len(s.survivors) == 0 || slices.Contains(s.survivors, p[0]) || slices.Contains(s.survivors, p[1])
	}
	appeared := func(p [2]membership.Node) bool { return !hasPair(before.pairs, p) && matters(p) }
	joined := func(n membership.Node) bool { return !slices.Contains(before.survivors, n) }
	return slices.ContainsFunc(s.pairs, appeared) || slices.ContainsFunc(recovered(g, before), matters) ||
		slices.ContainsFunc(s.survivors, joined)
}

// leavesBehind reports whether the whole cluster has been downed: s had at least two active
// members, and all of them are Down or removed in the view next. At least one must still be listed
// as Down.
//
// Such a decision misses this node if the deciding member didn't know of it yet. This node must
// stop anyway. Some downed members may never learn of the decision and keep running, and this node
// would form a second cluster beside them.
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

// keepsLosing reports whether this node is on the losing side in both before and s, while another
// side survives and no link has recovered.
func (s assessment) keepsLosing(before assessment) bool {
	return s.loses && before.loses && len(s.survivors) > 0 && len(recovered(s.graph, before)) == 0
}

// recovered returns the links that were broken in before and are intact in g.
func recovered(g *linkgraph.Graph, before assessment) [][2]membership.Node {
	var out [][2]membership.Node
	now := g.Pairs()
	for _, p := range before.pairs {
		if !hasPair(now, p) && g.Has(p[0]) && g.Has(p[1]) {
			out = append(out, p)
		}
	}
	return out
}

// hasPair reports whether pairs contains p. They must be sorted as by [linkgraph.Graph.Pairs].
func hasPair(pairs [][2]membership.Node, p [2]membership.Node) bool {
	_, ok := slices.BinarySearchFunc(pairs, p, comparePairs)
	return ok
}

func comparePairs(a, b [2]membership.Node) int { return cmp.Or(a[0].Compare(b[0]), a[1].Compare(b[1])) }
