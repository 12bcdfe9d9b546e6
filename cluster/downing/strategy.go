package downing

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Strategy decides which members survive when some can't talk to each other. Equal views
// must give equal decisions on all nodes. Every node of a cluster must have the same
// strategy with the same settings; a node that differs is refused when it joins.
type Strategy interface {
	// Decide returns which members to declare dead. The view has been stable for long
	// enough.
	Decide(v membership.View) Decision
	// Timing returns how long to wait before a decision.
	Timing() Timing
	// String returns the name of the strategy and all its settings. For a strategy of an
	// application, nodes compare this text when one joins, so it must stay the same in all
	// versions of the application. Troupe's strategies are compared by value.
	String() string
}

// Timing says how long to wait before a decision. The zero Timing suits most clusters.
type Timing struct {
	// StableAfter is how long nothing must have changed before a decision. Default 0: it
	// depends on the size of the cluster, with 5 s up to 10 members, 7 s up to 50, 10 s up
	// to 100, and 15 s beyond. With a higher value, dead members are replaced later; with
	// a lower one, the two sides of a partition are more likely to decide before they know
	// all of it. It must be longer than the longest pause of a process.
	StableAfter time.Duration
	// UnstableFor is how long links may keep breaking and recovering beyond StableAfter,
	// counted from the first change, before the members go down, except for a majority that
	// was connected throughout. Default 0: three quarters of StableAfter.
	// Negative: never. A higher value tolerates a flapping network for longer.
	UnstableFor time.Duration
}

// OrDefaults returns t with the defaults for a cluster of that size filled in.
func (t Timing) OrDefaults(members int) Timing {
	unstable := t.unstableAfter(members) - t.stableAfter(members)
	if t.UnstableFor < 0 {
		unstable = t.UnstableFor
	}
	return Timing{t.stableAfter(members), unstable}
}

func (t Timing) stableAfter(members int) time.Duration {
	switch {
	case t.StableAfter > 0:
		return t.StableAfter
	case members <= 10:
		return 5 * time.Second
	case members <= 50:
		return 7 * time.Second
	case members <= 100:
		return 10 * time.Second
	}
	return 15 * time.Second
}

func (t Timing) unstableAfter(members int) time.Duration {
	stable := t.stableAfter(members)
	if t.UnstableFor > 0 {
		return stable + t.UnstableFor
	}
	return stable + stable*3/4
}

// KeepMajority keeps the side with more than half of the members or, of two equal halves,
// the one with the lowest address. It is the default, with zero settings, and suits
// clusters whose size changes. If no side has half of the members, all go down.
//
// With two members, the one with the lower address survives a partition, and also a crash
// of the other. If it crashes itself, the other goes down as well.
type KeepMajority struct {
	// StableAfter and UnstableFor set the delay before a downing decision. See [Timing].
	StableAfter, UnstableFor time.Duration
	// Role, if not empty, means that only members with this role count.
	Role string
}

// Timing implements Strategy.
func (s KeepMajority) Timing() Timing { return Timing{s.StableAfter, s.UnstableFor} }

// String implements Strategy.
func (s KeepMajority) String() string {
	return fmt.Sprintf("keep-majority(%s%v)", among(s.Role), s.Timing())
}

// Decide implements Strategy.
func (s KeepMajority) Decide(v membership.View) Decision {
	g := newGraph(v, s.Role)
	switch {
	case g.whole():
		return Decision{}
	case g.total() == 0:
		return g.downAll("nobody has the role " + s.Role)
	}
	set, ok := g.largest(nil, nil)
	if !ok {
		return g.downAll("too many broken links to tell who should survive")
	}
	own := g.weight(set)
	if !majority(own, g.total()-own, set[g.lowest()]) {
		return g.downAll(fmt.Sprintf("no side has a majority of %d", g.total()))
	}
	d := g.survive(set, fmt.Sprintf("%d of %d can all talk to each other", own, g.total()))
	if d.Verdict == DownOthers && !s.holdsWhenWorse(g, set) {
		return g.downAll("the other side may have seen members go up or leave, and have the majority then")
	}
	return d
}

func majority(own, others int, lowest bool) bool {
	return own > others || own == others && lowest
}

// holdsWhenWorse reports whether a majority is still one if only one of the sides has seen
// the latest changes. A member that is leaving here may be gone on the other side, and a
// joining one may be Up there. A member that is Down here may still count there: only its
// removal proves that all members know.
func (s KeepMajority) holdsWhenWorse(g *graph, set []bool) bool {
	own, others, lowest := 0, 0, -1
	for i, m := range g.members {
		counted := m.HasRole(s.Role)
		switch {
		case set[i] && g.counts[i] && m.Status != membership.Leaving:
			own++
		case !set[i] && counted:
			others++
		default:
			continue
		}
		if lowest < 0 {
			lowest = i
		}
	}
	if lowest < 0 {
		return false
	}
	first := set[lowest]
	for _, m := range g.downed {
		others++
		first = first && g.members[lowest].Compare(m.Node) < 0
	}
	return majority(own, others, first)
}

// StaticQuorum keeps a side that has a quorum: at least Size members. It is for clusters with a
// fixed number of nodes: with more than 2·Size−1 members, two sides could both have a
// quorum, so all members go down at the first partition.
type StaticQuorum struct {
	// StableAfter and UnstableFor set the delay before a downing decision. See [Timing].
	StableAfter, UnstableFor time.Duration
	// Size is the quorum, at least 1.
	Size int
	// Role, if not empty, means that only members with this role count.
	Role string
}

// Timing implements Strategy.
func (s StaticQuorum) Timing() Timing { return Timing{s.StableAfter, s.UnstableFor} }

// String implements Strategy.
func (s StaticQuorum) String() string {
	return fmt.Sprintf("static-quorum(%d %s%v)", s.Size, among(s.Role), s.Timing())
}

// Decide implements Strategy.
func (s StaticQuorum) Decide(v membership.View) Decision {
	g := newGraph(v, s.Role)
	if g.whole() {
		return Decision{}
	}
	quorum := max(s.Size, 1)
	if g.total() > 2*quorum-1 {
		return g.downAll(fmt.Sprintf("%d members are too many for a quorum of %d", g.total(), quorum))
	}
	set, ok := g.largest(nil, nil)
	if !ok {
		return g.downAll("too many broken links to tell who should survive")
	}
	if own := g.weight(set); own < quorum {
		return g.downAll(fmt.Sprintf("no side has the quorum of %d", quorum))
	}
	return g.survive(set, fmt.Sprintf("%d can all talk to each other, the quorum is %d", g.weight(set), quorum))
}

// KeepOldest keeps the side of the oldest member, which hosts the singletons and
// coordinators, so they don't have to move. Everything depends on that one node.
type KeepOldest struct {
	// StableAfter and UnstableFor set the delay before a downing decision. See [Timing].
	StableAfter, UnstableFor time.Duration
	// EvenIfAlone keeps the oldest member even if it is cut off from all others and there
	// are at least two of them. By default it goes down in that case: otherwise a crash of
	// the oldest member would take down all others.
	EvenIfAlone bool
	// Role, if not empty, means that only members with this role count, and the oldest of
	// them decides.
	Role string
}

// Timing implements Strategy.
func (s KeepOldest) Timing() Timing { return Timing{s.StableAfter, s.UnstableFor} }

// String implements Strategy.
func (s KeepOldest) String() string {
	return fmt.Sprintf("keep-oldest(even-if-alone=%v %s%v)", s.EvenIfAlone, among(s.Role), s.Timing())
}

// Decide implements Strategy.
func (s KeepOldest) Decide(v membership.View) Decision {
	g := newGraph(v, s.Role)
	if g.whole() {
		return Decision{}
	}
	oldest := g.oldest(func(i int) bool { return g.counts[i] })
	if oldest < 0 {
		return g.downAll("nobody has the role " + s.Role)
	}
	set, ok := g.largest([]int{oldest}, nil)
	why := fmt.Sprintf("with the oldest, %s", g.members[oldest].Addr)
	if own := g.weight(set); ok && !s.EvenIfAlone && own == 1 && g.total()-own >= 2 {
		set, ok = g.largest(nil, []int{oldest})
		why = fmt.Sprintf("the oldest, %s, is alone", g.members[oldest].Addr)
	}
	if !ok {
		return g.downAll("too many broken links to tell who should survive")
	}
	d := g.survive(set, why)
	if d.Verdict == DownOthers && !s.holdsWhenWorse(g, set) {
		return g.downAll("the other side may have seen members go up or leave, and decide otherwise")
	}
	return d
}

// holdsWhenWorse is the counterpart of KeepMajority.holdsWhenWorse.
func (s KeepOldest) holdsWhenWorse(g *graph, set []bool) bool {
	stays := func(i int) bool { return g.counts[i] && g.members[i].Status != membership.Leaving }
	oldest := g.oldest(stays)
	if oldest < 0 || slices.ContainsFunc(g.downed, func(m membership.Member) bool { return m.Older(g.members[oldest]) }) {
		return false
	}
	if s.EvenIfAlone {
		return set[oldest]
	}
	own, others := 0, 0
	for i, m := range g.members {
		switch {
		case !m.HasRole(s.Role) || m.Status == membership.Leaving:
		case set[i]:
			own++
		default:
			others++
		}
	}
	if set[oldest] {
		return own > 1 || others < 2
	}
	return others == 1 && own >= 2
}

// oldest returns the index of the oldest member for which keep is true, or -1.
func (g *graph) oldest(keep func(int) bool) int {
	best := -1
	for i, m := range g.members {
		if keep(i) && (best < 0 || m.Older(g.members[best])) {
			best = i
		}
	}
	return best
}

// All downs all members as soon as any of them is cut off. It is for small clusters that
// restart quickly and must never split in two.
type All struct {
	// StableAfter and UnstableFor set the delay before a downing decision. See [Timing].
	StableAfter, UnstableFor time.Duration
}

// Timing implements Strategy.
func (s All) Timing() Timing { return Timing(s) }

// String implements Strategy.
func (s All) String() string { return fmt.Sprintf("down-all(%v)", s.Timing()) }

// Decide implements Strategy.
func (s All) Decide(v membership.View) Decision {
	g := newGraph(v, "")
	if g.whole() {
		return Decision{}
	}
	return g.downAll("somebody is unreachable")
}

// Off never downs a member. An operator or an external tool has to do it, and until then
// an unreachable member blocks every change of the membership.
type Off struct{}

// Timing implements Strategy.
func (Off) Timing() Timing { return Timing{UnstableFor: -1} }

// String implements Strategy.
func (Off) String() string { return "off" }

// Decide implements Strategy.
func (Off) Decide(membership.View) Decision { return Decision{} }

// String returns the settings as configured.
func (t Timing) String() string {
	return fmt.Sprintf("stable-after=%v unstable-for=%v", t.StableAfter, t.UnstableFor)
}

// among names the role that counts, for the String of a strategy, without quotes: they would
// come out escaped in a log line.
func among(role string) string {
	if role == "" {
		return ""
	}
	return "role=" + role + " "
}

// Validate returns an error if StableAfter is negative, or if the Size of a [StaticQuorum]
// is less than 1.
func Validate(s Strategy) error {
	if q, ok := s.(StaticQuorum); ok && q.Size < 1 {
		return fmt.Errorf("static quorum of %d: want at least 1, and more than half of the nodes", q.Size)
	}
	if t := s.Timing(); t.StableAfter < 0 {
		return fmt.Errorf("%v: StableAfter is negative: want a positive time, or 0 for the default", s)
	}
	return nil
}
