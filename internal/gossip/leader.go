package gossip

import (
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Change is one decision of the leader about a member.
type Change struct {
	Node membership.Node
	From membership.Status
	// To is the member's new status. Removed takes the member out of the state. To equals From if
	// the change only reserves an up-number for the member.
	To membership.Status
	// UpNumber is the up-number that the member is assigned if To is Up, or that is reserved for it
	// if To equals From.
	UpNumber uint64
}

// String returns the change as in "10.0.0.1:2551#a3f0: joining → up".
func (c Change) String() string { return fmt.Sprintf("%v: %v → %v", c.Node, c.From, c.To) }

// meets reports whether v has the members that q requires.
func (v View) meets(q membership.Minimum) bool {
	if len(v.members) < q.Members {
		return false
	}
	for _, role := range slices.Sorted(maps.Keys(q.Roles)) {
		n := 0
		for _, m := range v.members {
			if m.HasRole(role) {
				n++
			}
		}
		if n < q.Roles[role] {
			return false
		}
	}
	return true
}

// LeaderActions returns the status changes that v.Self must make as the leader, in the order in
// which to apply them. It returns nil unless v.Self is the leader and v has converged. No member
// becomes Up until quorum is met.
func LeaderActions(v View, quorum membership.Minimum) []Change {
	leader, ok := v.Leader()
	if !ok || leader.Node != v.Self || v.done(v.Self) || !v.Converged() {
		return nil
	}
	admit := v.meets(quorum) && !v.Closing
	last, next := v.LastUp, v.firstInLine()
	var out []Change
	for i, m := range v.members {
		switch m.Status {
		case membership.Joining, membership.WeaklyUp:
			// Promote only a member that has seen exactly this state: if another leader
			// had already given it an up-number, the state would contain it.
			if !admit || !v.Seen(m.Node) {
				continue
			}
			switch v.claim(m) {
			case claimGood:
				if m.promised <= next {
					out = append(out, Change{m.Node, m.Status, membership.Up, m.promised})
				}
			case claimVoid:
				last++
				out = append(out, Change{m.Node, m.Status, m.Status, last})
			case claimDoubtful:
				out = append(out, Change{m.Node, m.Status, membership.Down, 0})
			}
		case membership.Up:
			if v.Closing { // the member became Up concurrently with the shutdown announcement
				out = append(out, Change{m.Node, membership.Up, membership.PreparingForShutdown, 0})
			}
		case membership.PreparingForShutdown:
			out = append(out, Change{m.Node, membership.PreparingForShutdown, membership.ReadyForShutdown, 0})
		case membership.Leaving:
			out = append(out, Change{m.Node, m.Status, membership.Exiting, 0})
		case membership.Exiting, membership.Down:
			gone := v.done(m.Node) && m.Status == membership.Exiting || !v.reaches(i)
			if gone && m.Node != v.Self {
				out = append(out, Change{m.Node, m.Status, membership.Removed, 0})
			}
		}
	}
	return out
}

// WeakActions returns the changes that the leader makes when convergence takes too long:
// reachable joining members become WeaklyUp and start to work.
func WeakActions(v View, quorum membership.Minimum) []Change {
	leader, ok := v.Leader()
	if !ok || leader.Node != v.Self || v.Converged() || v.Closing || !v.meets(quorum) {
		return nil
	}
	var out []Change
	for i, m := range v.members {
		if m.Status == membership.Joining && (m.Node == v.Self || v.reaches(i)) {
			out = append(out, Change{m.Node, membership.Joining, membership.WeaklyUp, 0})
		}
	}
	return out
}

// apply returns s with the changes applied. The parameter by is the member that decided on them,
// and at is the time for new tombstones, in Unix nanoseconds.
func (s State) apply(by membership.Node, changes []Change, at int64) State {
	for _, c := range changes {
		m, ok := s.Member(c.Node)
		switch {
		case ok && m.Status == c.To:
			if m.promised < c.UpNumber {
				m.promised, m.promisedBy = c.UpNumber, by
			}
			s = s.with(m)
		case !ok || !m.Status.CanBecome(c.To):
		case c.To == membership.Removed:
			s = s.without(c.Node, at)
		default:
			m.Status = c.To
			m.UpNumber = max(m.UpNumber, c.UpNumber)
			if m.UpNumber > 0 {
				m.promisedBy = membership.Node{}
			}
			s = s.with(m)
		}
		if ok && c.To == membership.Down { // a downed member no longer counts for convergence
			s = s.unseen(c.Node)
		}
	}
	return s
}
