package gossip

import (
	"math"

	"github.com/troupe-go/troupe/cluster/membership"
)

// An up-number fixes a member's age permanently, and epochs are built on it. No two members may
// therefore have the same up-number in any view, not even in the view of a leader that crashes
// before it has told anyone of its decision.
//
// Numbers are allocated in two steps. First, the member that admits a node, or the leader, reserves
// ("promises") a number for it. Then the leader assigns the number, once its view has converged and
// no other node has a competing reservation. Two members that reserve concurrently pick the same
// number. The leader must then determine whether a former leader could have assigned that number to
// one of the two nodes, without any remaining member knowing. The answer follows from who made the
// reservations.
//
// Suppose that a leader assigned the number n to the node m, and that the member p reserved n for
// another node, o. The leader's view had converged, and didn't contain the reservation for o. If p
// had been active in that view, p would have seen the view. But then an earlier reservation by p
// would be in the view, and a later one would have a larger number. So p was dead or exiting in
// that view. The same holds in every later converged view, because any two of them share a member
// that has seen both.
//
// Hence, as long as p is active, m was not assigned n, and another number can be reserved for m.
// The argument requires that all other members knew p as Up. That is why only a member with a
// converged view makes reservations.

// claim is the status of a joining member's claim to the up-number that is reserved for it, as the
// leader judges it. It is unrelated to a claim in a journal.
type claim uint8

const (
	claimGood claim = iota // the reserved up-number can be assigned
	// claimVoid means that the member needs a new reservation. It has none, or its reserved
	// up-number was never assigned to it and never will be.
	claimVoid
	// claimWaits means that the joining member can't become Up yet, because its up-number is also
	// reserved for another node, and that conflict must be resolved first.
	claimWaits
	// claimDoubtful means that former leaders may have assigned the up-number to this member or to
	// another node. The member must be downed.
	claimDoubtful
)

// firstInLine returns the smallest up-number that is reserved for a joining member but can't be
// assigned yet, or math.MaxUint64 if there is none.
//
// Members with larger numbers must wait to become Up. Suppose that member 6 became Up before member
// 5, and started singletons. Member 5 would later count as older and take them over, but the stores
// would refuse its lower epochs.
//
// A silent joining member adds little delay. It soon becomes unreachable, which keeps all members
// from becoming Up anyway until it answers or is downed. Core.endSilent handles a member that
// answers only heartbeats.
func (v View) firstInLine() uint64 {
	first := uint64(math.MaxUint64)
	for _, m := range v.members {
		if m.Status != membership.Joining && m.Status != membership.WeaklyUp || m.promised == 0 {
			continue
		}
		if c := v.claim(m); c == claimWaits || c == claimGood && !v.Seen(m.Node) {
			first = min(first, m.promised)
		}
	}
	return first
}

// blockingJoiner returns the joining member that keeps others from becoming Up, because it has a
// smaller reserved up-number and hasn't acknowledged the state. ok is false unless v.Self is the
// leader and nothing else holds those members back.
func (v View) blockingJoiner(quorum membership.Minimum) (silent Member, ok bool) {
	leader, leads := v.Leader()
	if !leads || leader.Node != v.Self || !v.Converged() || v.Closing || !v.meets(quorum) {
		return Member{}, false
	}
	first, waiting := v.firstInLine(), false
	for _, m := range v.members {
		switch {
		case m.Status != membership.Joining && m.Status != membership.WeaklyUp:
		case m.promised == first && !v.Seen(m.Node):
			silent = m
		case m.promised > first && v.Seen(m.Node) && v.claim(m) == claimGood:
			waiting = true
		}
	}
	return silent, waiting && silent.Node != membership.Node{}
}

// admitted returns the state of v with joiner added as a Joining member. If v.Self is active and v
// has converged, it also reserves the next up-number for joiner.
func (v View) admitted(joiner Member) State {
	joiner.Status = membership.Joining
	if self, ok := v.Member(v.Self); ok && self.isActive() && v.Converged() {
		// Reserving the number here saves the gossip round that a reservation by the leader would
		// take.
		joiner.promised, joiner.promisedBy = v.LastUp+1, v.Self
	}
	return v.with(joiner)
}

// claim decides whether the up-number that is reserved for the joining member m can safely be
// assigned. The comment at the top of this file explains the rules.
func (v View) claim(m Member) claim {
	if m.promised == 0 {
		return claimVoid
	}
	competingNodes, taken := v.competingNodes(m)
	if taken {
		return claimVoid
	}
	out := claimGood
	for _, o := range competingNodes {
		// A node may give up its reservation only if it was provably never assigned the number. If
		// both m and o may, the one with the lower address keeps the number.
		mayYield := v.promisedByLiveMember(competingNodes, m)
		rivalMay := v.promisedByLiveMember([]Member{m}, o) || v.promisedByLiveMember(competingNodes, o)
		stands := o.Status == membership.Joining || o.Status == membership.WeaklyUp
		switch {
		case !stands && rivalMay: // o was never given the number, and never will be
		case mayYield && (!stands || !rivalMay || o.Node.Compare(m.Node) < 0):
			return claimVoid
		case !mayYield && !rivalMay:
			out = claimDoubtful
		case out == claimGood:
			out = claimWaits
		}
	}
	return out
}

// competingNodes returns the other nodes whose reserved or assigned up-number equals the number
// reserved for m. Removed nodes are included, with the status Removed. taken reports whether one of
// the nodes has been assigned the number.
func (v View) competingNodes(m Member) (out []Member, taken bool) {
	for _, o := range v.members {
		if number, given := upNumberOf(o); o.Node != m.Node && number == m.promised {
			out, taken = append(out, o), taken || given
		}
	}
	for _, t := range v.tombs {
		if t.number == m.promised {
			out, taken = append(out, Member{Node: t.Node, promised: t.number}), taken || t.given
		}
	}
	return out, taken
}

// promisedByLiveMember helps to resolve a conflict in which the same up-number was reserved for o
// and for the nodes in others. It reports whether any of the competing reservations was made by a
// member that is still active. If so, no leader can have assigned the number to o, and o can safely
// give it up. An entry for o itself in others is ignored.
func (v View) promisedByLiveMember(others []Member, o Member) bool {
	for _, r := range others {
		if r.Node == o.Node {
			continue
		}
		if by, ok := v.Member(r.promisedBy); ok && by.isActive() {
			return true
		}
	}
	return false
}
