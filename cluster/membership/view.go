package membership

import "slices"

// View is a state as one node sees it. It is read-only and safe for concurrent use. The
// zero View belongs to a node that isn't in a cluster.
type View struct {
	State
	// Self is the node whose view it is.
	Self Node
	// accusations holds the reports of unreachability that are still relevant; see
	// [State.accusations]. They are cached, because they are read far more often than the state
	// changes.
	accusations []Record
	// zone is the name of this node's own zone, and zones describes the other zones.
	zone  string
	zones []Zone
}

// ViewOf returns self's view of s. Use it with [Assemble] to test code that takes a view.
func ViewOf(s State, self Node) View {
	v := View{State: s, Self: self, accusations: s.accusations()}
	if len(v.accusations) == 0 {
		return v
	}
	worst := make([]ReachStatus, len(s.Members()))
	for _, r := range v.accusations {
		if i, ok := s.find(r.Subject); ok {
			worst[i] = max(worst[i], r.Status)
		}
	}
	v.lists().Worst = worst
	return v
}

// SelfMember returns the member entry of v.Self. If that node isn't a member, the entry has the
// status Removed.
func (v View) SelfMember() Member {
	m, ok := v.Member(v.Self)
	if !ok {
		return Member{Node: v.Self}
	}
	return m
}

// done reports whether the member n has confirmed that it has finished exiting.
func (v View) done(n Node) bool { return slices.Contains(v.lists().Confirmed, n) }

// accusations returns the reports of unreachability that are still relevant. It omits reports by
// downed members and by unreachable Exiting members. Those members will never withdraw their
// reports, which would otherwise block convergence.
func (s State) accusations() []Record {
	records := without(s.lists().Records, func(r Record) bool {
		m, ok := s.Member(r.Observer)
		return ok && m.Status == Down
	})
	lost := func(n Node) bool { return slices.ContainsFunc(records, func(r Record) bool { return r.Subject == n }) }
	return without(records, func(r Record) bool {
		m, ok := s.Member(r.Observer)
		return ok && m.Status == Exiting && lost(m.Node)
	})
}

// without returns the records for which drop is false. It copies the slice only if it
// drops any.
func without(records []Record, drop func(Record) bool) []Record {
	if !slices.ContainsFunc(records, drop) {
		return records
	}
	return slices.DeleteFunc(slices.Clone(records), drop)
}

// reaches reports whether the i-th member is reachable, meaning that v.accusations contains no
// report about it.
func (v View) reaches(i int) bool {
	worst := v.lists().Worst
	return worst == nil || worst[i] == Reachable
}

// Unreachable returns the members that some member reports as unreachable, ordered by node. Reports
// by downed members are ignored, and v.Self is never in the result.
func (v View) Unreachable() []Member {
	if len(v.accusations) == 0 {
		return nil
	}
	var out []Member
	for i, m := range v.Members() {
		if m.Node != v.Self && !v.reaches(i) {
			out = append(out, m)
		}
	}
	return out
}

// AccusedBy returns the members that report n as unreachable, ordered by node. Downed
// members are ignored.
func (v View) AccusedBy(n Node) []Node {
	var out []Node
	for _, r := range v.accusations {
		if r.Subject == n {
			out = append(out, r.Observer)
		}
	}
	return out
}

// Converged reports whether the leader may act: every unreachable member is Exiting or Down, and
// every active member has seen exactly this state.
//
// If there is no active member, for example because the first members are still joining, every
// reachable member that isn't Down must have seen the state. Otherwise two new nodes that don't
// know each other could both act as the leader.
func (v View) Converged() bool {
	for _, m := range v.Unreachable() {
		if m.Status != Down && m.Status != Exiting && !v.done(m.Node) {
			return false
		}
	}
	noneActive := !slices.ContainsFunc(v.Members(), Member.isActive)
	for i, m := range v.Members() {
		must := m.isActive() || noneActive && m.Status != Down && (m.Node == v.Self || v.reaches(i))
		if must && !v.Seen(m.Node) && !v.done(m.Node) {
			return false
		}
	}
	return true
}

func (m Member) isActive() bool { return m.Status.IsUp() || m.Status == Leaving }

// Leader returns the leader in this view, or false if there is none. The leader is the reachable
// active member with the lowest address. If there is no such member, a WeaklyUp member is chosen,
// then a Joining one, then an Exiting one. The leader is derived from the view rather than elected,
// so each side of a partition has its own.
func (v View) Leader() (Member, bool) { return v.RoleLeader("") }

// RoleLeader is like Leader, but only considers members with the role.
func (v View) RoleLeader(role string) (Member, bool) {
	var best Member
	for i, m := range v.Members() {
		switch {
		case !m.HasRole(role) || m.Status == Down || v.done(m.Node):
		case m.Node != v.Self && !v.reaches(i):
		case best.IsZero() || leaderRank(m.Status) < leaderRank(best.Status):
			best = m
		}
	}
	return best, !best.IsZero()
}

// leaderRank returns the priority of a member with the status s in the choice of the leader. The
// lowest rank wins.
func leaderRank(s Status) int {
	switch s {
	case Up, PreparingForShutdown, ReadyForShutdown, Leaving:
		return 0
	case WeaklyUp:
		return 1
	case Joining:
		return 2
	}
	return 3
}

// Oldest returns the oldest active member that has the role ("" for all), whether or not it is
// reachable, or false if there is none. That member hosts the singletons and coordinators. Active
// means Up, PreparingForShutdown, ReadyForShutdown or Leaving.
func (v View) Oldest(role string) (Member, bool) {
	oldest := v.byAge(func(m Member) bool {
		return m.HasRole(role) && m.isActive()
	})
	if len(oldest) == 0 {
		return Member{}, false
	}
	return oldest[0], true
}

// ByAge returns the members of the role ("" for all) that have been Up and aren't Down,
// oldest first.
func (v View) ByAge(role string) []Member {
	return v.byAge(func(m Member) bool { return m.HasRole(role) && m.UpNumber > 0 && m.Status != Down })
}

// byAge returns the members for which keep is true, oldest first.
func (s State) byAge(keep func(Member) bool) []Member {
	var out []Member
	for _, m := range s.Members() {
		if keep(m) {
			out = append(out, m)
		}
	}
	slices.SortFunc(out, CompareAge)
	return out
}
