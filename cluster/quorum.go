package cluster

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
)

// quorum describes which members must still reach a node before it may assume that it is on the
// surviving side of any partition. That is a majority, and whatever else the downing strategy demands.
type quorum struct {
	role   string // if not empty, only members with this role count
	size   int    // the least number of members, even if fewer are a majority
	oldest bool   // whether the oldest member must be among them
	// isBinding is set if the strategy never lets the remaining members down such a group. With a
	// lease or a custom strategy, a minority may win.
	isBinding bool
}

func quorumOf(strategy downing.Strategy) quorum {
	switch s := strategy.(type) {
	case downing.KeepMajority:
		return quorum{role: s.Role, isBinding: true}
	case *downing.KeepMajority:
		return quorumOf(*s)
	case downing.StaticQuorum:
		return quorum{role: s.Role, size: s.Size, isBinding: true}
	case *downing.StaticQuorum:
		return quorumOf(*s)
	case downing.KeepOldest:
		return quorum{role: s.Role, oldest: true, isBinding: true}
	case *downing.KeepOldest:
		return quorumOf(*s)
	case downing.Off, *downing.Off:
		return quorum{isBinding: true}
	}
	return quorum{}
}

// isMet reports whether this node and those of its peers that have answered form the quorum.
func (q quorum) isMet(v membership.View, peers []membership.Node, hasAnswered func(membership.Node) bool) bool {
	switch {
	case isTrueOfAll(peers, hasAnswered):
		return true
	// Even if this node is a majority by itself, its view may be out of date.
	case !slices.ContainsFunc(peers, hasAnswered):
		return false
	}
	voters, votes := 0, 0
	for _, m := range v.Members() {
		if m.HasRole(q.role) && (m.Status.IsUp() || m.Status == membership.Leaving) {
			voters++
			if m.Node == v.Self || hasAnswered(m.Node) {
				votes++
			}
		}
	}
	if 2*votes <= voters || votes < q.size {
		return false
	}
	if !q.oldest {
		return true
	}
	oldest, _ := v.Oldest(q.role)
	return oldest.Node == v.Self || hasAnswered(oldest.Node)
}

// isPeerIn reports whether m is another member that could continue the cluster without this node.
func isPeerIn(v membership.View, m membership.Member) bool {
	return m.Node != v.Self && m.Status != membership.Down && m.Status != membership.Exiting
}

func peersOf(v membership.View) (peers []membership.Node) {
	for _, m := range v.Members() {
		if isPeerIn(v, m) {
			peers = append(peers, m.Node)
		}
	}
	return peers
}

func isTrueOfAll(nodes []membership.Node, holds func(membership.Node) bool) bool {
	return !slices.ContainsFunc(nodes, func(n membership.Node) bool { return !holds(n) })
}
