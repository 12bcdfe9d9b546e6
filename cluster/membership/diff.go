package membership

import (
	"fmt"
	"slices"
)

// Event is a change in the cluster, as one node sees it, such as [MemberUp], [UnreachableMember] or
// [OtherCluster]. Member events are computed from the difference between two views, so a member may
// appear as Up without having appeared as Joining.
type Event interface {
	fmt.Stringer
	event()
}

type (
	// Snapshot is an event that carries a complete view. The events after it describe changes to
	// that view.
	Snapshot struct{ View View }
	// Ended reports that this node is no longer in a cluster and must stop its work. It is the last
	// event.
	Ended struct {
		Reason Reason
		Detail string
	}
	// MemberJoined reports that a node was admitted and is waiting to become Up.
	MemberJoined struct{ Member Member }
	// MemberWeaklyUp reports that a joining member has become [WeaklyUp]: it may start to work
	// although the cluster can't converge at the moment.
	MemberWeaklyUp struct{ Member Member }
	// MemberUp reports that a node has become a full member, with the status Up.
	MemberUp struct{ Member Member }
	// MemberPreparingForShutdown reports that a member has become [PreparingForShutdown], because
	// the whole cluster is about to shut down.
	MemberPreparingForShutdown struct{ Member Member }
	// MemberReadyForShutdown reports that a member has become [ReadyForShutdown]. Every member then
	// knows that the cluster is shutting down, and the processes can be stopped in any order.
	MemberReadyForShutdown struct{ Member Member }
	// MemberLeft reports that a member was asked to leave, and has the status Leaving. It is still
	// an active member.
	MemberLeft struct{ Member Member }
	// MemberExited reports that a member has the status Exiting: it is handing over its remaining
	// work before it stops.
	MemberExited struct{ Member Member }
	// MemberDowned reports that a member was declared dead.
	MemberDowned struct{ Member Member }
	// MemberRemoved reports that a member was permanently removed from the cluster. Member has the
	// status Removed, and Before is its previous status.
	MemberRemoved struct {
		Member Member
		Before Status
	}
	// UnreachableMember reports that at least one monitor has marked Member as unreachable. It
	// isn't published for an Exiting member whose process is known to have exited.
	UnreachableMember struct{ Member Member }
	// ReachableMember reports that an unreachable member has become reachable again for all its
	// monitors.
	ReachableMember struct{ Member Member }
	// LeaderChanged names the new leader. The zero Member means that there is none.
	LeaderChanged struct{ Leader Member }
	// RoleLeaderChanged is like LeaderChanged, for the members of a role.
	RoleLeaderChanged struct {
		Role   string
		Leader Member
	}
)

func (Snapshot) event()                   {}
func (Ended) event()                      {}
func (MemberJoined) event()               {}
func (MemberWeaklyUp) event()             {}
func (MemberUp) event()                   {}
func (MemberLeft) event()                 {}
func (MemberPreparingForShutdown) event() {}
func (MemberReadyForShutdown) event()     {}
func (MemberExited) event()               {}
func (MemberDowned) event()               {}
func (MemberRemoved) event()              {}
func (UnreachableMember) event()          {}
func (ReachableMember) event()            {}
func (LeaderChanged) event()              {}
func (RoleLeaderChanged) event()          {}

// String returns the event in words.
func (e Snapshot) String() string { return fmt.Sprintf("snapshot of %d members", len(e.View.members)) }

// String returns the event in words.
func (e Ended) String() string {
	if e.Detail == "" {
		return "ended: " + e.Reason.String()
	}
	return "ended: " + e.Reason.String() + ": " + e.Detail
}

// String returns the event in words.
func (e MemberJoined) String() string { return fmt.Sprintf("joined %v", e.Member.Node) }

// String returns the event in words.
func (e MemberWeaklyUp) String() string { return fmt.Sprintf("weakly up %v", e.Member.Node) }

// String returns the event in words.
func (e MemberUp) String() string { return fmt.Sprintf("up %v", e.Member.Node) }

// String returns the event in words.
func (e MemberPreparingForShutdown) String() string {
	return fmt.Sprintf("preparing for shutdown %v", e.Member.Node)
}

// String returns the event in words.
func (e MemberReadyForShutdown) String() string {
	return fmt.Sprintf("ready for shutdown %v", e.Member.Node)
}

// String returns the event in words.
func (e MemberLeft) String() string { return fmt.Sprintf("left %v", e.Member.Node) }

// String returns the event in words.
func (e MemberExited) String() string { return fmt.Sprintf("exited %v", e.Member.Node) }

// String returns the event in words.
func (e MemberDowned) String() string { return fmt.Sprintf("downed %v", e.Member.Node) }

// String returns the event in words.
func (e MemberRemoved) String() string {
	return fmt.Sprintf("removed %v (was %v)", e.Member.Node, e.Before)
}

// String returns the event in words.
func (e UnreachableMember) String() string { return fmt.Sprintf("unreachable %v", e.Member.Node) }

// String returns the event in words.
func (e ReachableMember) String() string { return fmt.Sprintf("reachable %v", e.Member.Node) }

// String returns the event in words.
func (e LeaderChanged) String() string { return "leader " + nameOf(e.Leader) }

// String returns the event in words.
func (e RoleLeaderChanged) String() string {
	return fmt.Sprintf("leader of %s %s", e.Role, nameOf(e.Leader))
}

func nameOf(m Member) string {
	if m.Node.IsZero() {
		return "nobody"
	}
	return m.Node.String()
}

// Diff returns the events that lead from the view before to the view after, which belong to the
// same node. The order is: removals, other status changes, newly unreachable members, newly
// reachable members, the new leader, and new role leaders sorted by role. If before is the zero
// View, the events describe the whole state of after.
func Diff(before, after View) []Event {
	if same(before.members, after.members) && same(before.reach.records, after.reach.records) &&
		slices.Equal(before.confirmed, after.confirmed) && before.Self == after.Self {
		return nil // the common case: only the set of members that have seen the state has changed
	}
	var out []Event
	find := inOrder(after.members)
	for _, m := range before.members {
		if _, ok := find(m.Node); !ok {
			was := m.Status
			m.Status = Removed
			out = append(out, MemberRemoved{m, was})
		}
	}
	find = inOrder(before.members)
	for _, m := range after.members {
		old, _ := find(m.Node)
		if old.Status != m.Status || old.UpNumber != m.UpNumber {
			out = append(out, statusEvent(m))
		}
	}
	return append(append(out, diffReach(before, after)...), diffLeaders(before, after)...)
}

// inOrder returns a function that looks up nodes in the sorted slice members. It scans the slice
// only once, so it must be called with nodes in ascending order.
func inOrder(members []Member) func(Node) (Member, bool) {
	return func(n Node) (Member, bool) {
		for len(members) > 0 && members[0].Node != n && members[0].Compare(n) < 0 {
			members = members[1:]
		}
		if len(members) == 0 || members[0].Node != n {
			return Member{}, false
		}
		return members[0], true
	}
}

func statusEvent(m Member) Event {
	switch m.Status {
	case Joining:
		return MemberJoined{m}
	case WeaklyUp:
		return MemberWeaklyUp{m}
	case Up:
		return MemberUp{m}
	case PreparingForShutdown:
		return MemberPreparingForShutdown{m}
	case ReadyForShutdown:
		return MemberReadyForShutdown{m}
	case Leaving:
		return MemberLeft{m}
	case Exiting:
		return MemberExited{m}
	}
	return MemberDowned{m}
}

func diffReach(before, after View) []Event {
	was, is := before.Unreachable(), after.Unreachable()
	left := func(m Member) bool { // an exiting member is expected to terminate, so don't report it
		return m.Status == Exiting && slices.ContainsFunc(after.accusations, func(r Record) bool { return r.Subject == m.Node && r.Status == Terminated })
	}
	var out []Event
	for _, m := range is {
		if !containsNode(was, m.Node) && !left(m) {
			out = append(out, UnreachableMember{m})
		}
	}
	for _, m := range was {
		if now, ok := after.Member(m.Node); ok && !containsNode(is, m.Node) {
			out = append(out, ReachableMember{now})
		}
	}
	return out
}

func diffLeaders(before, after View) []Event {
	var out []Event
	was, _ := before.Leader()
	is, _ := after.Leader()
	if was.Node != is.Node {
		out = append(out, LeaderChanged{is})
	}
	roles := append(before.Roles(), after.Roles()...)
	slices.Sort(roles)
	for _, role := range slices.Compact(roles) {
		was, _ := before.RoleLeader(role)
		is, _ := after.RoleLeader(role)
		if was.Node != is.Node {
			out = append(out, RoleLeaderChanged{role, is})
		}
	}
	return out
}

// same reports whether a and b have the same length and start at the same address. It doesn't
// compare the elements.
func same[E any](a, b []E) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

func containsNode(members []Member, n Node) bool {
	return slices.ContainsFunc(members, func(m Member) bool { return m.Node == n })
}
