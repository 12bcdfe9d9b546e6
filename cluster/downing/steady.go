package downing

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// history has the pairs of members that were broken at any time since a wait began, sorted.
type history [][2]membership.Node

// with returns h and the pairs that are broken now.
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

// steadyMajority decides as if no link had recovered during the wait. It returns the members that the
// strategy would down then, or false unless the others are a majority that may carry on.
// docs/decisions/0012-partition-survivors.md has the safety argument.
func (h history) steadyMajority(s Strategy, v membership.View) (outside []membership.Node, ok bool) {
	switch s.(type) {
	case KeepMajority, StaticQuorum, KeepOldest:
	default:
		return nil, false // another side may win without sharing a member with the majority
	}
	worst := membership.ViewOf(membership.Assemble(v.Created, v.Members(), h...), v.Self)
	d := s.Decide(worst)
	if d.Verdict == DownAll {
		return nil, false
	}
	if _, byAge := s.(KeepOldest); !byAge {
		return d.Down, true
	}
	g := newGraph(worst, RoleOf(s))
	kept := make([]bool, len(g.members))
	for i, m := range g.members {
		kept[i] = !slices.Contains(d.Down, m.Node)
	}
	oldest := g.oldest(func(i int) bool { return g.counts[i] })
	return d.Down, oldest >= 0 && kept[oldest] && 2*g.weight(kept) > g.total()
}
