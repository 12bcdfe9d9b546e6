package membership

import "fmt"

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
func (e Snapshot) String() string {
	return fmt.Sprintf("snapshot of %d members", len(e.View.Members()))
}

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
