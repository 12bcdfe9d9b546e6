package admission

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/gossip"
)

const (
	// maxApplicants limits how many joining nodes a member tracks while they wait for admission.
	maxApplicants = 256
	// applicantFor is how long a member remembers a joining node that waits for admission, unless
	// the node repeats its request.
	applicantFor = 2 * time.Second
)

// Gate is a member's side of the admission protocol: it checks that a joining node has reached all
// members. The zero Gate is ready for use.
type Gate struct{ waiting []waiting }

type waiting struct {
	node  membership.Node
	until time.Time
}

// Step checks whether the sender of m has reached all required members of v. If passed is true, the
// caller hands the join request to the membership protocol. Otherwise it sends roster, the list of
// nodes to probe, to the applicant.
func (g *Gate) Step(now time.Time, v membership.View, m Application) (roster Roster, passed bool) {
	from := m.Join.From
	g.waiting = slices.DeleteFunc(g.waiting, func(w waiting) bool { return w.node.Addr == from.Addr || now.After(w.until) })
	if isKnown(v, from) {
		return Roster{}, true
	}
	roster = Roster{From: v.Self, Members: required(v, from)}
	reached := map[uint64]bool{}
	for _, uid := range m.Reached {
		reached[uid] = true
	}
	if !slices.ContainsFunc(roster.Members, func(n membership.Node) bool { return !reached[n.UID] }) {
		return Roster{}, true
	}
	for _, w := range g.waiting {
		roster.Applicants = append(roster.Applicants, w.node)
	}
	if len(g.waiting) < maxApplicants {
		g.waiting = append(g.waiting, waiting{from, now.Add(applicantFor)})
	}
	return roster, false
}

// isKnown reports whether applicant is already a member or has been removed. Such a node has missed
// the outcome of an earlier join request, and needs no new check.
func isKnown(v membership.View, applicant membership.Node) bool {
	_, member := v.Member(applicant)
	return member || gossip.StateOf(v.State).Buried(applicant)
}

// required returns the members that an applicant must reach, in the order of [compareGates]. It
// omits members that are Exiting or Down, and those at the applicant's own address. It also omits
// unreachable members, because their silence is no evidence of a problem with the applicant.
func required(v membership.View, applicant membership.Node) (nodes []membership.Node) {
	unreachable := map[membership.Node]bool{}
	for _, m := range v.Unreachable() {
		unreachable[m.Node] = true
	}
	for _, m := range slices.SortedFunc(slices.Values(v.Members()), compareGates) {
		if m.Status < membership.Exiting && m.Addr != applicant.Addr && !unreachable[m.Node] {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// compareGates orders members by their suitability for admitting a node: members that are Up come
// first, and within each group the oldest. A leaving member ranks lower, because it will soon stop
// admitting nodes.
func compareGates(a, b membership.Member) int {
	switch {
	case a.Status.IsUp() == b.Status.IsUp():
		return membership.CompareAge(a, b)
	case a.Status.IsUp():
		return -1
	}
	return 1
}
