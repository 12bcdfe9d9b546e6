package gossip

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip/memberdata"
)

// View pairs a state with the view that programs get of it, which derives the leader and
// convergence. Both list the members in the same order. Where both have a field or method, such as
// Member, a selector picks that of State.
type View struct {
	State
	membership.View
	// confirmed and worst are the fields of those names in the view's [memberdata.Lists].
	confirmed []membership.Node
	worst     []membership.ReachStatus
}

type lists = memberdata.Lists[membership.Node, membership.Member, membership.Record, membership.ReachStatus]

func listsOf(s membership.State) lists { return memberdata.Get[lists](s) }

// ViewOf returns self's view of s.
func ViewOf(s State, self membership.Node) View { return newView(s, self, nil, View{}) }

// newView returns self's view of s. confirmed lists the members that have finished exiting. If s has
// the same slice of members as the earlier view, the result shares that view's public list. Most
// changes only affect the seen table, and [Diff] and the resolver recognise them by that identity.
func newView(s State, self membership.Node, confirmed []membership.Node, earlier View) View {
	members := earlier.Members()
	if !same(s.members, earlier.members) {
		members = make([]membership.Member, len(s.members))
		for i, m := range s.members {
			members[i] = m.Member
		}
	}
	public := membership.State{Created: s.Created, Closing: s.Closing}
	memberdata.Set(&public, lists{Members: members, Seen: s.seen, Records: s.reach.records, Confirmed: confirmed, Source: &s})
	return viewFrom(membership.ViewOf(public, self))
}

// viewFrom returns the View whose public part is v.
func viewFrom(v membership.View) View {
	l := listsOf(v.State)
	return View{State: StateOf(v.State), View: v, confirmed: l.Confirmed, worst: l.Worst}
}

// StateOf returns the protocol's state from which s was derived, with its tombstones and its vector
// clock. It returns the zero State if s is zero or comes from [membership.Assemble].
func StateOf(s membership.State) State {
	if source, ok := listsOf(s).Source.(*State); ok {
		return *source
	}
	return State{}
}

// done reports whether the member n has confirmed that it has finished exiting.
func (v View) done(n membership.Node) bool { return slices.Contains(v.confirmed, n) }

// reaches reports whether the i-th member is reachable.
func (v View) reaches(i int) bool { return v.worst == nil || v.worst[i] == membership.Reachable }

func (m Member) isActive() bool { return m.Status.IsUp() || m.Status == membership.Leaving }
