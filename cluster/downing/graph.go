package downing

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// graph records which pairs of members can communicate. It contains the members that can still be
// downed: those that are neither Down nor Exiting.
//
// The link between two members is broken if either reports the other as unreachable. A report thus
// only affects a link of the reporter itself, so reports from the other side of a partition can't
// divide this side, however late or wrong they are.
type graph struct {
	view    membership.View // view from which the graph was built
	self    membership.Node
	members []membership.Member // members that are neither Down nor Exiting, sorted by node
	// broken[i] lists the indexes of the members to which member i has a broken link, sorted.
	broken [][]int
	// counts[i] is true if member i is active and has the downing strategy's role, and so adds to
	// the size of its side of a network partition.
	counts []bool
	// downed lists the members that are Down but not removed yet. The other side of a partition may
	// still count them.
	downed []membership.Member
}

// maxSearch limits the steps of the search for the largest fully connected group of members. If it
// is exceeded, the strategies down all members. A clean partition takes two steps, whatever its
// size, and ten unrelated broken links take about a thousand.
const maxSearch = 1 << 17

// newGraph builds the connectivity graph of v. Only active members that have the role ("" for all)
// count towards the size of a side.
func newGraph(v membership.View, role string) *graph {
	g := &graph{view: v, self: v.Self}
	at := map[membership.Node]int{}
	for _, m := range v.Members() {
		if m.Status == membership.Down && m.HasRole(role) {
			g.downed = append(g.downed, m)
		}
		if m.Status == membership.Down || m.Status == membership.Exiting {
			continue
		}
		at[m.Node] = len(g.members)
		g.members = append(g.members, m)
		g.counts = append(g.counts, m.HasRole(role) && (m.Status.IsUp() || m.Status == membership.Leaving))
	}
	g.broken = make([][]int, len(g.members))
	for _, r := range v.Reachability().Records() {
		i, knownObserver := at[r.Observer]
		j, knownSubject := at[r.Subject]
		if knownObserver && knownSubject && i != j {
			g.broken[i] = append(g.broken[i], j)
			g.broken[j] = append(g.broken[j], i)
		}
	}
	for i := range g.broken {
		slices.Sort(g.broken[i])
		g.broken[i] = slices.Compact(g.broken[i])
	}
	return g
}

// isOf reports whether g is still valid for v. It is called for every message, and the view has
// rarely changed, so it only compares the identity of slices. It may therefore return false for an
// equal view.
func (g *graph) isOf(v membership.View) bool {
	return g != nil && g.self == v.Self && sameList(g.view.Members(), v.Members()) &&
		sameList(g.view.Reachability().Records(), v.Reachability().Records())
}

// sameList reports whether a and b have the same length and start at the same address. The slices
// must be immutable for this to show that nothing has changed.
func sameList[E any](a, b []E) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}

// whole reports whether all links between the members are intact.
func (g *graph) whole() bool {
	return !slices.ContainsFunc(g.broken, func(b []int) bool { return len(b) > 0 })
}

// isStranded reports whether there are counted members, and this node's links to all of them are
// broken. It is then not counted itself, and no member is left that could down it. With its outdated
// view, it would keep restarted nodes from forming a cluster.
func (g *graph) isStranded() bool {
	self := slices.IndexFunc(g.members, func(m membership.Member) bool { return m.Node == g.self })
	for i, counts := range g.counts {
		if counts && !slices.Contains(g.broken[self], i) {
			return false
		}
	}
	return g.total() > 0
}

// pairs returns the broken links between counted members (active, with the graph's role), sorted.
func (g *graph) pairs() [][2]membership.Node {
	var out [][2]membership.Node
	for i, others := range g.broken {
		for _, j := range others {
			if i < j && g.counts[i] && g.counts[j] {
				out = append(out, [2]membership.Node{g.members[i].Node, g.members[j].Node})
			}
		}
	}
	return out
}

func (g *graph) total() int { return g.weight(g.allMembers()) }

func (g *graph) allMembers() []bool {
	all := make([]bool, len(g.members))
	for i := range all {
		all[i] = true
	}
	return all
}

// weight returns the number of counted members (active, with the graph's role) in set, which is
// indexed like g.members.
func (g *graph) weight(set []bool) int {
	n := 0
	for i, in := range set {
		if in && g.counts[i] {
			n++
		}
	}
	return n
}

// lowest returns the index of the counted member (active, with the graph's role) that has the
// lowest address, or -1 if there is none.
func (g *graph) lowest() int { return slices.Index(g.counts, true) }

// class is a group of members whose broken links lead to exactly the same members. They survive or
// are downed together, so the search for the survivors treats them as one unit.
type class struct {
	members []int
	weight  int
	// conflict[i] is true if the network links between this group of members and group i are
	// broken.
	conflict []bool
}

// largest returns the fully connected group with the most counted members (active, with the graph's
// role), as a set indexed like g.members. The group includes the member indexes in must, which have
// to be connected to each other, and excludes those in not. largest returns false if the search
// exceeds maxSearch.
//
// Ties go to the group with the lowest address among the counted members, then to the larger group,
// then to the group with the lowest address overall. The result depends only on the graph, so it is
// the same on every node.
func (g *graph) largest(must, not []int) ([]bool, bool) {
	s := &search{g: g, classes: g.classes(must, not)}
	s.run(0, make([]bool, len(s.classes)), make([]bool, len(s.classes)), 0)
	return s.best, s.steps <= maxSearch && s.best != nil
}

// classes groups members that have identical broken links, as input for [graph.largest]. It omits
// the members in not, and those that have a broken link to a member in must.
func (g *graph) classes(must, not []int) []*class {
	out := make(map[int]bool, len(g.members))
	for _, i := range not {
		out[i] = true
	}
	for _, i := range must {
		for _, j := range g.broken[i] {
			out[j] = true
		}
	}
	var classes []*class
	of := make([]int, len(g.members))
	for i := range g.members {
		of[i] = -1
		if out[i] {
			continue
		}
		at := slices.IndexFunc(classes, func(c *class) bool { return slices.Equal(g.broken[c.members[0]], g.broken[i]) })
		if at < 0 {
			at = len(classes)
			classes = append(classes, &class{})
		}
		of[i] = at
		classes[at].members = append(classes[at].members, i)
		if g.counts[i] {
			classes[at].weight++
		}
	}
	for _, c := range classes {
		c.conflict = make([]bool, len(classes))
		for _, j := range g.broken[c.members[0]] {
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
	g       *graph
	classes []*class
	// best is the best group of survivors found so far: best[i] is true if it includes
	// graph.members[i].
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
	set := make([]bool, len(s.g.members))
	for c, ok := range in {
		if ok {
			for _, i := range s.classes[c].members {
				set[i] = true
			}
		}
	}
	if s.best == nil || weight > s.weight || weight == s.weight && s.g.better(set, s.best) {
		s.best, s.weight = set, weight
	}
}

// better reports whether group a should survive rather than group b, when both have equally many
// active members with the strategy's role. See [graph.largest] for the rules that break the tie.
func (g *graph) better(a, b []bool) bool {
	sizeA, sizeB, first := 0, 0, -1
	for i := range a {
		if a[i] != b[i] && g.counts[i] {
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
