package membership

import "math"

// An up-number fixes a member's age permanently, and epochs are built on it. So no two
// members may ever have the same one in any view. That includes the view of a leader that
// crashes before it has told anyone of its decision.
//
// A number is first promised, either by the member that admits a node or by the leader.
// The leader then gives it, once its view has converged and no other member has a claim to
// the number. Two members that promise at the same time promise the same number. Could a
// leader that is gone by now have given it to a rival, without any other member knowing?
// That follows from who made the promises:
//
// Suppose that a leader gave the number n to m. Its view had converged and didn't contain
// the promise of n to the rival o. If the promiser of o had counted in that view, it would
// have seen the view. Had it made the promise before, the view would contain the promise;
// had it made the promise afterwards, the number would be larger. So the promiser of o was
// dead or exiting in that view. It is so in every later converged view too, because any
// two of them share a member that has seen both.
//
// Hence, while the promiser of o works, m was not given n and can be promised another
// number. This requires that the promiser counted in the views of all others, so all of
// them must have known it as Up. That is why only a member with a converged view makes
// promises.

// claim says what to do with the number that a member was promised.
type claim uint8

const (
	claimGood     claim = iota // give it
	claimVoid                  // no number was promised, or it wasn't given and never will be
	claimWaits                 // wait: a rival's claim comes first
	claimDoubtful              // leaders that are gone may have given it to both
)

// firstInLine returns the smallest number promised to a member that can't be given it yet.
// Members with larger ones wait. Otherwise that member would become Up after them and count
// as older, so it would take over their singletons, with epochs that stores refuse.
//
// The wait is short: a member that stays silent soon counts as unreachable, and then nobody
// becomes Up until it answers or is declared dead. For one that still answers heartbeats, see
// Core.endSilent.
func (v View) firstInLine() uint64 {
	first := uint64(math.MaxUint64)
	for _, m := range v.members {
		if m.Status != Joining && m.Status != WeaklyUp || m.promised == 0 {
			continue
		}
		if c := v.claim(m); c == claimWaits || c == claimGood && !v.Seen(m.Node) {
			first = min(first, m.promised)
		}
	}
	return first
}

// blockingJoiner returns the joining member that others wait for, if the viewing node leads and could
// make them Up otherwise.
func (v View) blockingJoiner(quorum Minimum) (silent Member, ok bool) {
	leader, leads := v.Leader()
	if !leads || leader.Node != v.Self || !v.Converged() || v.Closing || !quorum.met(v) {
		return Member{}, false
	}
	first, waiting := v.firstInLine(), false
	for _, m := range v.members {
		switch {
		case m.Status != Joining && m.Status != WeaklyUp:
		case m.promised == first && !v.Seen(m.Node):
			silent = m
		case m.promised > first && v.Seen(m.Node) && v.claim(m) == claimGood:
			waiting = true
		}
	}
	return silent, waiting && silent.Node != Node{}
}

// admitted returns the state after the viewing node has admitted joiner.
func (v View) admitted(joiner Member) State {
	joiner.Status = Joining
	if self, ok := v.Member(v.Self); ok && self.works() && v.Converged() {
		// This saves the leader a round of gossip for its own promise.
		joiner.promised, joiner.promisedBy = v.LastUp+1, v.Self
	}
	return v.with(joiner)
}

// claim decides about the number promised to m, which is waiting to become Up.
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
		mayYield := v.promisedByLiveMember(competingNodes, m)
		rivalMay := v.promisedByLiveMember([]Member{m}, o) || v.promisedByLiveMember(competingNodes, o)
		stands := o.Status == Joining || o.Status == WeaklyUp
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

// competingNodes returns the other nodes that were promised the number of m and never got a
// different one. It includes removed nodes, as members with status Removed. taken reports
// whether one of them was given the number.
func (v View) competingNodes(m Member) (out []Member, taken bool) {
	for _, o := range v.members {
		if number, given := claimOf(o); o.Node != m.Node && number == m.promised {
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

// promisedByLiveMember reports whether a member that still works made the promise to one of the others.
// If so, o was not given the number that they share.
func (v View) promisedByLiveMember(others []Member, o Member) bool {
	for _, r := range others {
		if r.Node == o.Node {
			continue
		}
		if by, ok := v.Member(r.promisedBy); ok && by.works() {
			return true
		}
	}
	return false
}
