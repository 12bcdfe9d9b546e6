package linkgraph

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Graph records which pairs of members can communicate. It contains the members that can still be
// downed: those that are neither Down nor Exiting.
//
// The link between two members is broken if either reports the other as unreachable. A report thus
// only affects a link of the reporter itself, so reports from the other side of a partition can't
// divide this side, however late or wrong they are.
type Graph struct {
	View    membership.View // view from which the graph was built
	Self    membership.Node
	Members []membership.Member // members that are neither Down nor Exiting, sorted by node
	// Broken[i] lists the indexes of the members to which member i has a broken link, sorted.
	Broken [][]int
	// Counts[i] is true if member i is active and has the downing strategy's role, and so adds to
	// the size of its side of a network partition.
	Counts []bool
	// Downed lists the members that are Down but not removed yet. The other side of a partition may
	// still count them.
	Downed []membership.Member
}

// maxSearch limits the steps of the search for the largest fully connected group of members. If it
// is exceeded, the strategies down all members. A clean partition takes two steps, whatever its
// size, and ten unrelated broken links take about a thousand.
const maxSearch = 1 << 17

// New builds the connectivity graph of v. Only active members that have the role ("" for all)
// count towards the size of a side.
func New(v membership.View, role string) *Graph {
	g := &Graph{View: v, Self: v.Self}
	at := map[membership.Node]int{}
	for _, m := range v.Members() {
		if m.Status == membership.Down && m.HasRole(role) {
			g.Downed = append(g.Downed, m)
		}
		if m.Status == membership.Down || m.Status == membership.Exiting {
			continue
		}
		at[m.Node] = len(g.Members)
		g.Members = append(g.Members, m)
		g.Counts = append(g.Counts, m.HasRole(role) && (m.Status.IsUp() || m.Status == membership.Leaving))
	}
	g.Broken = make([][]int, len(g.Members))
	for _, r := range v.Reachability().Records() {
		i, knownObserver := at[r.Observer]
		j, knownSubject := at[r.Subject]
		if knownObserver && knownSubject && i != j {
			g.Broken[i] = append(g.Broken[i], j)
			g.Broken[j] = append(g.Broken[j], i)
		}
	}
	for i := range g.Broken {
		slices.Sort(g.Broken[i])
		g.Broken[i] = slices.Compact(g.Broken[i])
	}
	return g
}

// IsOf reports whether g is still valid for v. It is called for every message, and the view has
// rarely changed, so it only compares the identity of slices. It may therefore return false for an
// equal view.
func (g *Graph) IsOf(v membership.View) bool {
	return g != nil && g.Self == v.Self && sameList(g.View.Members(), v.Members()) &&
		sameList(g.View.Reachability().Records(), v.Reachability().Records())
}

// sameList reports whether a and b have the same length and start at the same address. The slices
// must be immutable for this to show that nothing has changed.
func sameList[E any](a, b []E) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}

// Whole reports whether all links between the members are intact.
func (g *Graph) Whole() bool {
	return !slices.ContainsFunc(g.Broken, func(b []int) bool { return len(b) > 0 })
}

// IsStranded reports whether there are counted members, and this node's links to all of them are
// broken. It is then not counted itself, and no member is left that could down it. With its outdated
// view, it would keep restarted nodes from forming a cluster.
func (g *Graph) IsStranded() bool {
	self := slices.IndexFunc(g.Members, func(m membership.Member) bool { return m.Node == g.Self })
	for i, counts := range g.Counts {
		if counts && !slices.Contains(g.Broken[self], i) {
			return false
		}
	}
	return g.Total() > 0
}

// Pairs returns the broken links between counted members (active, with the graph's role), sorted.
func (g *Graph) Pairs() [][2]membership.Node {
	var out [][2]membership.Node
	for i, others := range g.Broken {
		for _, j := range others {
			if i < j && g.Counts[i] && g.Counts[j] {
				out = append(out, [2]membership.Node{g.Members[i].Node, g.Members[j].Node})
			}
		}
	}
	return out
}

// Total returns the number of counted members.
func (g *Graph) Total() int { return g.Weight(g.allMembers()) }

func (g *Graph) allMembers() []bool {
	all := make([]bool, len(g.Members))
	for i := range all {
		all[i] = true
	}
	return all
}

// Weight returns the number of counted members (active, with the graph's role) in set, which is
// indexed like g.Members.
func (g *Graph) Weight(set []bool) int {
	n := 0
	for i, in := range set {
		if in && g.Counts[i] {
			n++
		}
	}
	return n
}

// Lowest returns the index of the counted member (active, with the graph's role) that has the
// lowest address, or -1 if there is none.
func (g *Graph) Lowest() int { return slices.Index(g.Counts, true) }

// class is a group of members whose broken links lead to exactly the same members. They survive or
// are downed together, so the search for the survivors treats them as one unit.
type class struct {
	members []int
	weight  int
	// conflict[i] is true if the network links between this group of members and group i are
	// broken.
	conflict []bool
}

// Largest returns the fully connected group with the most counted members (active, with the graph's
// role), as a set indexed like g.Members. The group includes the member indexes in must, which have
// to be connected to each other, and excludes those in not. Largest returns false if the search
// exceeds maxSearch.
//
// Ties go to the group with the lowest address among the counted members, then to the larger group,
// then to the group with the lowest address overall. The result depends only on the graph, so it is
// the same on every node.
func (g *Graph) Largest(must, not []int) ([]bool, bool) {
	s := &search{g: g, classes: g.classes(must, not)}
	s.run(0, make([]bool, len(s.classes)), make([]bool, len(s.classes)), 0)
	return s.best, s.steps <= maxSearch && s.best != nil
}

// classes groups members that have identical broken links, as input for [Graph.Largest]. It omits
// the members in not, and those that have a broken link to a member in must.
func (g *Graph) classes(must, not []int) []*class {
	out := make(map[int]bool, len(g.Members))
	for _, i := range not {
		out[i] = true
	}
	for _, i := range must {
		for _, j := range g.Broken[i] {
			out[j] = true
		}
	}
	var classes []*class
	of := make([]int, len(g.Members))
	for i := range g.Members {
		of[i] = -1
		if out[i] {
			continue
		}
		at := slices.IndexFunc(classes, func(c *class) bool { return slices.Equal(g.Broken[c.members[0]], g.Broken[i]) })
		if at < 0 {
			at = len(classes)
			classes = append(classes, &class{})
		}
		of[i] = at
		classes[at].members = append(classes[at].members, i)
		if g.Counts[i] {
			classes[at].weight++
		}
	}
	for _, c := range classes {
		c.conflict = make([]bool, len(classes))
		for _, j := range g.Broken[c.members[0]] {
			if of[j] >= 0 {
				c.conflict[of[j]] = true
			}
		}
	}
	return classes
}

// search is a branch-and-bound search for the largest fully connected group of members. It tries
// including and excluding each [class].
type search struct {
	g       *Graph
	classes []*class
	// best is the best group of survivors found so far: best[i] is true if it includes
	// graph.Members[i].
	best   []bool
	weight int
	steps  int
}

func (s *search) run(at int, in, barred []bool, weight int) {
	s.steps++
	if s.steps > maxSearch {
		return
	}
	for at < len(s.classes) && (barred[at] || s.free(at, barred)) {
		if !barred[at] { // a class without remaining conflicts can only enlarge the group
			in[at] = true
			weight += s.classes[at].weight
		}
		at++
	}
	if at == len(s.classes) {
		s.offer(in, weight)
		return
	}
	// Prune a branch that can't reach the best weight. A branch that can equal it may still win the
	// tie.
	if s.best != nil && weight+s.rest(at, barred) < s.weight {
		return
	}
	with, without := slices.Clone(in), slices.Clone(in)
	barredWith, barredWithout := slices.Clone(barred), slices.Clone(barred)
	with[at] = true
	for j, c := range s.classes[at].conflict {
		barredWith[j] = barredWith[j] || c
	}
	barredWithout[at] = true
	s.run(at+1, with, barredWith, weight+s.classes[at].weight)
	s.run(at+1, without, barredWithout, weight)
}

// free reports whether the group of members s.classes[at] has intact links to all other groups that
// may still survive. barred[i] is true if the search has excluded group i.
func (s *search) free(at int, barred []bool) bool {
	for j, c := range s.classes[at].conflict {
		if c && !barred[j] {
			return false
		}
	}
	return true
}

func (s *search) rest(at int, barred []bool) int {
	n := 0
	for j := at; j < len(s.classes); j++ {
		if !barred[j] {
			n += s.classes[j].weight
		}
	}
	return n
}

func (s *search) offer(in []bool, weight int) {
	set := make([]bool, len(s.g.Members))
	for c, ok := range in {
		if ok {
			for _, i := range s.classes[c].members {
				set[i] = true
			}
		}
	}
	if s.best == nil || weight > s.weight || weight == s.weight && s.g.Better(set, s.best) {
		s.best, s.weight = set, weight
	}
}

// Better reports whether group a should survive rather than group b, when both have equally many
// active members with the strategy's role. See [Graph.Largest] for the rules that break the tie.
func (g *Graph) Better(a, b []bool) bool {
	sizeA, sizeB, first := 0, 0, -1
	for i := range a {
		if a[i] != b[i] && g.Counts[i] {
			return a[i]
		}
		if a[i] {
			sizeA++
		}
		if b[i] {
			sizeB++
		}
		if a[i] != b[i] && first < 0 {
			first = i
		}
	}
	if sizeA != sizeB {
		return sizeA > sizeB
	}
	return first >= 0 && a[first]
}

// Oldest returns the index of the oldest member for which keep is true, or -1.
func (g *Graph) Oldest(keep func(int) bool) int {
	best := -1
	for i, m := range g.Members {
		if keep(i) && (best < 0 || m.Older(g.Members[best])) {
			best = i
		}
	}
	return best
}

// Has reports whether n is in the graph.
func (g *Graph) Has(n membership.Node) bool {
	_, ok := slices.BinarySearchFunc(g.Members, n, func(m membership.Member, n membership.Node) int { return m.Compare(n) })
	return ok
}

// Counted returns the members that the strategy counts: the active members with the graph's role.
func (g *Graph) Counted() []membership.Node {
	var out []membership.Node
	for i, m := range g.Members {
		if g.Counts[i] {
			out = append(out, m.Node)
		}
	}
	return out
}

// LeaseSide returns the group for which this node requests the lease, as a set indexed like
// g.Members. That is the largest fully connected group, if this node belongs to it. Otherwise it is
// the largest group that contains this node and no member of the former, and first lists the members
// of the former, which request the lease earlier. ok is false if there is no such group.
func (g *Graph) LeaseSide() (set []bool, first []membership.Node, ok bool) {
	self := slices.IndexFunc(g.Members, func(m membership.Member) bool { return m.Node == g.Self })
	set, ok = g.Largest(nil, nil)
	if ok && self >= 0 && !set[self] {
		var others []int
		for i, in := range set {
			if in {
				others = append(others, i)
				first = append(first, g.Members[i].Node)
			}
		}
		set, ok = g.Largest([]int{self}, others)
	}
	return set, first, ok && self >= 0
}
