package resolver

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/linkgraph"
)

// history is the sorted set of links that have been broken at any time during the current wait for
// a downing decision.
type history [][2]membership.Node

// with returns the sorted union of h and the links in broken.
func (h history) with(broken [][2]membership.Node) history {
	var added history
	for _, p := range broken {
		if !hasPair(h, p) {
			added = append(added, p)
		}
	}
	if len(added) == 0 {
		return h
	}
	return slices.SortedFunc(slices.Values(append(added, h...)), comparePairs)
}

// steadyMajority looks for a majority that stayed connected while other links were flapping. It
// applies the strategy s as if all links in h were still broken, and returns the members that s
// would down. ok is false unless the remaining members are a majority that may safely continue. See
// docs/decisions/0012-partition-survivors.md for the safety argument.
func (h history) steadyMajority(s downing.Strategy, v membership.View) (outside []membership.Node, ok bool) {
	switch s.(type) {
	case downing.KeepMajority, downing.StaticQuorum, downing.KeepOldest:
	default:
		return nil, false // with other strategies, a side that is disjoint from the majority may win
	}
	worst := membership.ViewOf(membership.Assemble(v.Created, v.Members(), h...), v.Self)
	d := s.Decide(worst)
	if d.Verdict == downing.DownAll {
		return nil, false
	}
	if _, byAge := s.(downing.KeepOldest); !byAge {
		return d.Down, true
	}
	g := linkgraph.New(worst, RoleOf(s))
	kept := make([]bool, len(g.Members))
	for i, m := range g.Members {
		kept[i] = !slices.Contains(d.Down, m.Node)
	}
	oldest := g.Oldest(func(i int) bool { return g.Counts[i] })
	return d.Down, oldest >= 0 && kept[oldest] && 2*g.Weight(kept) > g.Total()
}
