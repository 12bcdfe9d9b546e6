package gossip

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Diff returns the events that lead from the view before to the view after, which belong to the
// same node. The order is: removals, other status changes, newly unreachable members, newly
// reachable members, the new leader, and new role leaders sorted by role. If before is the zero
// View, the events describe the whole state of after.
func Diff(before, after membership.View) []membership.Event {
	if same(before.Members(), after.Members()) && same(before.Reachability().Records(), after.Reachability().Records()) &&
		slices.Equal(listsOf(before.State).Confirmed, listsOf(after.State).Confirmed) && before.Self == after.Self {
		return nil // the common case: only the set of members that have seen the state has changed
	}
	var out []membership.Event
	find := inOrder(after.Members())
	for _, m := range before.Members() {
		if _, ok := find(m.Node); !ok {
			was := m.Status
			m.Status = membership.Removed
			out = append(out, membership.MemberRemoved{Member: m, Before: was})
		}
	}
	find = inOrder(before.Members())
	for _, m := range after.Members() {
		old, _ := find(m.Node)
		if old.Status != m.Status || old.UpNumber != m.UpNumber {
			out = append(out, statusEvent(m))
		}
	}
	return append(append(out, diffReach(before, after)...), diffLeaders(before, after)...)
}

// inOrder returns a function that looks up nodes in the sorted slice members. It scans the slice
// only once, so it must be called with nodes in ascending order.
func inOrder(members []membership.Member) func(membership.Node) (membership.Member, bool) {
	return func(n membership.Node) (membership.Member, bool) {
		for len(members) > 0 && members[0].Node != n && members[0].Compare(n) < 0 {
			members = members[1:]
		}
		if len(members) == 0 || members[0].Node != n {
			return membership.Member{}, false
		}
		return members[0], true
	}
}

func statusEvent(m membership.Member) membership.Event {
	switch m.Status {
	case membership.Joining:
		return membership.MemberJoined{Member: m}
	case membership.WeaklyUp:
		return membership.MemberWeaklyUp{Member: m}
	case membership.Up:
		return membership.MemberUp{Member: m}
	case membership.PreparingForShutdown:
		return membership.MemberPreparingForShutdown{Member: m}
	case membership.ReadyForShutdown:
		return membership.MemberReadyForShutdown{Member: m}
	case membership.Leaving:
		return membership.MemberLeft{Member: m}
	case membership.Exiting:
		return membership.MemberExited{Member: m}
	}
	return membership.MemberDowned{Member: m}
}

func diffReach(before, after membership.View) []membership.Event {
	was, is := before.Unreachable(), after.Unreachable()
	left := func(m membership.Member) bool { // an exiting member is expected to terminate, so don't report it
		return m.Status == membership.Exiting && slices.ContainsFunc(after.AccusedBy(m.Node), func(by membership.Node) bool {
			return after.Reachability().Status(by, m.Node) == membership.Terminated
		})
	}
	var out []membership.Event
	for _, m := range is {
		if !containsNode(was, m.Node) && !left(m) {
			out = append(out, membership.UnreachableMember{Member: m})
		}
	}
	for _, m := range was {
		if now, ok := after.Member(m.Node); ok && !containsNode(is, m.Node) {
			out = append(out, membership.ReachableMember{Member: now})
		}
	}
	return out
}

func diffLeaders(before, after membership.View) []membership.Event {
	var out []membership.Event
	was, _ := before.Leader()
	is, _ := after.Leader()
	if was.Node != is.Node {
		out = append(out, membership.LeaderChanged{Leader: is})
	}
	roles := append(before.Roles(), after.Roles()...)
	slices.Sort(roles)
	for _, role := range slices.Compact(roles) {
		was, _ := before.RoleLeader(role)
		is, _ := after.RoleLeader(role)
		if was.Node != is.Node {
			out = append(out, membership.RoleLeaderChanged{Role: role, Leader: is})
		}
	}
	return out
}

// same reports whether a and b have the same length and start at the same address. It doesn't
// compare the elements.
func same[E any](a, b []E) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

func containsNode(members []membership.Member, n membership.Node) bool {
	return slices.ContainsFunc(members, func(m membership.Member) bool { return m.Node == n })
}
