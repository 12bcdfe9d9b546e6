package downing

import (
	"slices"

	"github.com/troupe-go/troupe/cluster/membership"
)

// graph says which members can talk to each other. It contains the members that can still
// be downed, which are neither Down nor Exiting. A pair is broken if either member reports
// the other as unreachable. A report only breaks a pair that includes the reporter. So
// reports by members that end up on the other side of a partition do no harm, however late
// or wrong they are.
type graph struct {
	view    membership.View // the view it was made from
	self    membership.Node
	members []membership.Member // by node
	broken  [][]int             // by member: the others in its broken pairs, sorted
	counts  []bool              // by member: whether it counts in the decision
	downed  []membership.Member // declared dead but not removed yet, so the other side may not know
}

// maxSearch limits the steps of the search for the largest group. Beyond it, the survivors
// can't be determined. A clean partition takes two steps, whatever its size, and ten
// unrelated broken links take about a thousand.
const maxSearch = 1 << 17

// newGraph returns the graph of a view. A member of the role ("" for all) counts if it is
// Up, Leaving, or waiting for the shutdown of the whole cluster.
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

// isOf reports whether g is still valid for v. It only compares what is cheap to compare,
// and may return false for an equal view. Views come with every message, and rarely
// contain anything new.
func (g *graph) isOf(v membership.View) bool {
	return g != nil && g.self == v.Self && sameList(g.view.Members(), v.Members()) &&
		sameList(g.view.Reachability().Records(), v.Reachability().Records())
}

// sameList reports whether a and b are the same slice. Neither may be modified.
func sameList[E any](a, b []E) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0])
}

// whole reports whether no pair is broken.
func (g *graph) whole() bool {
	return !slices.ContainsFunc(g.broken, func(b []int) bool { return len(b) > 0 })
}

// pairs returns the broken pairs of members that count, sorted.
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

// weight returns how many members of the set count.
func (g *graph) weight(set []bool) int {
	n := 0
	for i, in := range set {
		if in && g.counts[i] {
			n++
		}
	}
	return n
}

// lowest returns the index of the first member, in node order, that counts, or -1 if none
// does.
func (g *graph) lowest() int { return slices.Index(g.counts, true) }

// class is a group of members that have broken pairs with exactly the same others. They
// survive or go down together.
type class struct {
	members  []int
	weight   int
	conflict []bool // by class
}

// largest returns the group that has the most members that count, and in which every pair
// can talk. Ties go to the group with the lowest address among members that count, then to
// the larger group, then to the one with the lowest address of all. The result depends
// only on the graph, so it is the same on every node. The group contains all members in
// must, which may not have broken pairs with each other, and none in not. largest returns
// false if the search takes too long.
func (g *graph) largest(must, not []int) ([]bool, bool) {
	s := &search{g: g, classes: g.classes(must, not)}
	s.run(0, make([]bool, len(s.classes)), make([]bool, len(s.classes)), 0)
	return s.best, s.steps <= maxSearch && s.best != nil
}

// classes groups the members that may be in the result. It leaves out those that have a
// broken pair with a member in must.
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

// search finds the best set of classes without a conflict, by trying each class in and
// out.
type search struct {
	g       *graph
	classes []*class
	best    []bool // by member
	weight  int
	steps   int
}

func (s *search) run(at int, in, barred []bool, weight int) {
	s.steps++
	if s.steps > maxSearch {
		return
	}
	for at < len(s.classes) && (barred[at] || s.free(at, barred)) {
		if !barred[at] { // no conflict left: including it can only help
			in[at] = true
			weight += s.classes[at].weight
		}
		at++
	}
	if at == len(s.classes) {
		s.offer(in, weight)
		return
	}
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

// free reports whether a class has no conflict with any class that isn't barred.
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

// better reports whether a wins over b, which has the same weight.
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
