package gossip

import (
	"math/bits"
	"math/rand/v2"

	"github.com/troupe-go/troupe/cluster/membership"
)

const (
	// pushFanout is the number of members to which a node sends a state change in one push.
	pushFanout = 3
	// unseenBias is how often, in percent, a periodic round picks a member that hasn't
	// seen the state, if there is one.
	unseenBias = 80
)

// pushesFor returns how many times a node pushes one state change in a cluster of n members. If
// every member forwards the change that often, it reaches nearly all members, and the periodic
// gossip rounds reach the rest.
func pushesFor(n int) int { return bits.Len(uint(n))/2 + 2 }

// gossipTargets returns the other members that this node's own failure detector considers
// reachable. The reports of other members are ignored, because otherwise two members whose link has
// recovered might never exchange gossip again.
func gossipTargets(v View) []Member {
	out := make([]Member, 0, len(v.members))
	for _, m := range v.members {
		if m.Node != v.Self && !v.done(m.Node) && v.reach.Status(v.Self, m.Node) == membership.Reachable {
			out = append(out, m)
		}
	}
	return out
}

// unseenTargets returns the given members that haven't seen the state, except downed ones,
// since convergence doesn't wait for them. members must be ordered by node.
func unseenTargets(v View, members []Member) []Member {
	if v.seenByAll() {
		return nil
	}
	out := make([]Member, 0, max(len(v.members)-len(v.seen), 0))
	seen := v.seen
	for _, m := range members {
		for len(seen) > 0 && seen[0] != m.Node && seen[0].Compare(m.Node) < 0 {
			seen = seen[1:]
		}
		if m.Status != membership.Down && (len(seen) == 0 || seen[0] != m.Node) {
			out = append(out, m)
		}
	}
	return out
}

// roundTarget picks a random member for a periodic gossip round, preferring members that haven't
// seen the state. It returns false if no other member is reachable.
func roundTarget(r *rand.Rand, v View) (Member, bool) {
	all := gossipTargets(v)
	if len(all) == 0 {
		return Member{}, false
	}
	if unseen := unseenTargets(v, all); len(unseen) > 0 && r.IntN(100) < unseenBias {
		all = unseen
	}
	return all[r.IntN(len(all))], true
}

// pick returns up to n of members, chosen at random.
func pick(r *rand.Rand, members []Member, n int) []Member {
	out := make([]Member, min(n, len(members)))
	for i, j := range r.Perm(len(members))[:len(out)] {
		out[i] = members[j]
	}
	return out
}
