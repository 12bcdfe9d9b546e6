package membership

import "slices"

// View is a state as one node sees it. It is read-only and safe for concurrent use. The
// zero View belongs to a node that isn't in a cluster.
type View struct {
	State
	// Self is the node whose view it is.
	Self Node
	// confirmed are the members that have reported the end of their exit. They no longer
	// count, although the state still contains them.
	confirmed []Node
	// accusations are the reachability records that count, see [State.accusations], and
	// worst is the worst status they give each member, nil without records. Both are
	// cached because they are read far more often than the state changes.
	accusations []Record
	worst       []ReachStatus
	// zone is the name of the viewing node's zone, and zones has the others.
	zone  string
	zones []Zone
}

// ViewOf returns self's view of s.
func ViewOf(s State, self Node) View { return newView(s, self, nil) }

func newView(s State, self Node, confirmed []Node) View {
	v := View{State: s, Self: self, confirmed: confirmed, accusations: s.accusations()}
	if len(v.accusations) == 0 {
		return v
	}
	v.worst = make([]ReachStatus, len(s.members))
	for _, r := range v.accusations {
		if i, ok := s.find(r.Subject); ok {
			v.worst[i] = max(v.worst[i], r.Status)
		}
	}
	return v
}

// SelfMember returns the viewing node as a member. Its status is Removed if it isn't one,
// or no longer.
func (v View) SelfMember() Member {
	m, ok := v.Member(v.Self)
	if !ok {
		return Member{Node: v.Self}
	}
	return m
}

func (v View) done(n Node) bool { return slices.Contains(v.confirmed, n) }

// accusations returns the reachability records that count. It ignores the records of members that
// will never withdraw them, since those must not block convergence: downed members, and Exiting
// ones that can't be reached any more.
func (s State) accusations() []Record {
	records := without(s.reach.records, func(r Record) bool {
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

// reaches reports whether no member that counts reports the i-th member as unreachable.
func (v View) reaches(i int) bool { return v.worst == nil || v.worst[i] == Reachable }

// Unreachable returns the members that some member reports as unreachable, ordered by
// node. Reports of downed members don't count, and the viewing node is never in the
// result.
func (v View) Unreachable() []Member {
	if v.worst == nil {
		return nil
	}
	var out []Member
	for i, m := range v.members {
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

// Converged reports whether the leader may act: every unreachable member is Exiting or
// Down, and every working member has seen exactly this state. While no member works (the
// first ones are joining, or all others are exiting), every live member must have seen it.
// Otherwise two new nodes that don't know each other could both consider themselves the
// leader.
func (v View) Converged() bool {
	for _, m := range v.Unreachable() {
		if m.Status != Down && m.Status != Exiting && !v.done(m.Node) {
			return false
		}
	}
	nobodyWorks := !slices.ContainsFunc(v.members, Member.works)
	for i, m := range v.members {
		must := m.works() || nobodyWorks && m.Status != Down && (m.Node == v.Self || v.reaches(i))
		if must && !v.Seen(m.Node) && !v.done(m.Node) {
			return false
		}
	}
	return true
}

func (m Member) works() bool { return m.Status.IsUp() || m.Status == Leaving }

// Leader returns the member that acts for the cluster, as this node sees it: the first
// reachable working member in node order. If no member works, it is the first that is
// weakly up, else joining, else exiting. The leader follows from the view and isn't
// elected; in a partition each side has one.
func (v View) Leader() (Member, bool) { return v.RoleLeader("") }

// RoleLeader is like Leader, but only considers members with the role.
func (v View) RoleLeader(role string) (Member, bool) {
	var best Member
	for i, m := range v.members {
		switch {
		case !m.HasRole(role) || m.Status == Down || v.done(m.Node):
		case m.Node != v.Self && !v.reaches(i):
		case best.IsZero() || leaderRank(m.Status) < leaderRank(best.Status):
			best = m
		}
	}
	return best, !best.IsZero()
}

// leaderRank returns how well a status suits a leader; 0 is best.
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

// Oldest returns the oldest working member of the role ("" for all), reachable or not. It
// is the home of singletons and coordinators. Working means Up, Leaving, or waiting for
// the shutdown of the whole cluster.
func (v View) Oldest(role string) (Member, bool) {
	oldest := v.byAge(func(m Member) bool {
		return m.HasRole(role) && m.works()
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
