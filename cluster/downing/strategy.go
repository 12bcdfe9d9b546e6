package downing

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/linkgraph"
)

// Strategy decides which members survive when some can't talk to each other. Equal views
// must give equal decisions on all nodes. Every node of a cluster must have the same
// strategy with the same settings; a node that differs is refused when it joins.
type Strategy interface {
	// Decide returns the members to declare dead if the view v remains stable for long enough.
	Decide(v membership.View) Decision
	// Timing returns how long to wait before a decision.
	Timing() Timing
	// String returns the name of the strategy and all its settings. For a strategy of an
	// application, nodes compare this text when one joins, so it must stay the same in all
	// versions of the application. Troupe's strategies are compared by value.
	String() string
}

// Timing specifies how long to wait before a downing decision. The zero Timing suits most clusters.
type Timing struct {
	// StableAfter is how long membership and reachability must be unchanged before a downing
	// decision. Default 0: it depends on the size of the cluster, with 5 s up to 10 members, 7 s up
	// to 50, 10 s up to 100, and 15 s beyond. With a higher value, dead members are replaced later;
	// with a lower one, the two sides of a partition are more likely to decide before they have
	// detected all broken links. It must be longer than the longest pause of a process.
	StableAfter time.Duration
	// UnstableFor limits how long links that keep breaking and recovering can postpone a downing
	// decision. When StableAfter plus UnstableFor has passed since the first change, all members
	// are downed, except for a majority that was connected throughout. Default 0: three quarters of
	// StableAfter. Negative: never. A higher value tolerates a flapping network for longer.
	UnstableFor time.Duration
}

// OrDefaults returns t with the defaults filled in, for a cluster with the given number of members.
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

// KeepMajority keeps the side of a partition that has more than half of the members or, of two
// equal halves, the one with the lowest address. Its zero value is the default strategy, and it
// suits clusters whose size changes. If no side has at least half of the members, all members are
// downed.
//
// In a cluster of two, the member with the lower address survives both a partition and a crash of
// the other member. If the member with the lower address crashes, the other member downs itself.
type KeepMajority struct {
	// StableAfter and UnstableFor set the delay before a downing decision. See [Timing].
	StableAfter, UnstableFor time.Duration
	// Role, if not empty, restricts the members that count towards the majority to those with this
	// role.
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
	g := linkgraph.New(v, s.Role)
	switch {
	case g.Whole():
		return Decision{}
	case g.Total() == 0:
		return downAll(g, "nobody has the role "+s.Role)
	}
	set, ok := g.Largest(nil, nil)
	if !ok {
		return downAll(g, "too many broken links to tell who should survive")
	}
	own := g.Weight(set)
	if !majority(own, g.Total()-own, set[g.Lowest()]) {
		return downAll(g, fmt.Sprintf("no side has a majority of %d", g.Total()))
	}
	d := survive(g, set, fmt.Sprintf("%d of %d can all talk to each other", own, g.Total()))
	if d.Verdict == DownOthers && !s.survivesWorstCase(g, set) {
		return downAll(g, "the other side may have seen members go up or leave, and have the majority then")
	}
	return d
}

func majority(own, others int, lowest bool) bool {
	return own > others || own == others && lowest
}

// survivesWorstCase reports whether the group set keeps its majority even if the other side of the
// partition has seen different status changes. A member that is Leaving here may already be gone
// there, and a Joining member may be Up there. A member that is Down here may still count there,
// because only its removal proves that all members know.
func (s KeepMajority) survivesWorstCase(g *linkgraph.Graph, set []bool) bool {
	own, others, lowest := 0, 0, -1
	for i, m := range g.Members {
		counted := m.HasRole(s.Role)
		switch {
		case set[i] && g.Counts[i] && m.Status != membership.Leaving:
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
	for _, m := range g.Downed {
		others++
		first = first && g.Members[lowest].Compare(m.Node) < 0
	}
	return majority(own, others, first)
}

// StaticQuorum keeps a side that has a quorum: at least Size members. It is for clusters with a
// fixed number of nodes: with more than 2·Size−1 members, two sides could both have a
// quorum, so all members go down at the first partition.
type StaticQuorum struct {
	// StableAfter and UnstableFor set the delay before a downing decision. See [Timing].
	StableAfter, UnstableFor time.Duration
	// Size is the number of members that a side needs in order to survive, at least 1.
	Size int
	// Role, if not empty, restricts the members that count towards the quorum to those with this
	// role.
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
	g := linkgraph.New(v, s.Role)
	if g.Whole() {
		return Decision{}
	}
	quorum := max(s.Size, 1)
	if g.Total() > 2*quorum-1 {
		return downAll(g, fmt.Sprintf("%d members are too many for a quorum of %d", g.Total(), quorum))
	}
	set, ok := g.Largest(nil, nil)
	if !ok {
		return downAll(g, "too many broken links to tell who should survive")
	}
	if own := g.Weight(set); own < quorum {
		return downAll(g, fmt.Sprintf("no side has the quorum of %d", quorum))
	}
	return survive(g, set, fmt.Sprintf("%d can all talk to each other, the quorum is %d", g.Weight(set), quorum))
}

// KeepOldest keeps the side of the oldest member, which hosts the singletons and
// coordinators, so they don't have to move. Everything depends on that one node.
type KeepOldest struct {
	// StableAfter and UnstableFor set the delay before a downing decision. See [Timing].
	StableAfter, UnstableFor time.Duration
	// EvenIfAlone keeps the oldest member even if it is cut off from all other members. By default,
	// an isolated oldest member is downed if there are at least two others, because its crash would
	// otherwise take down the whole cluster.
	EvenIfAlone bool
	// Role, if not empty, restricts the strategy to members with this role, so that the side with
	// the oldest of them survives.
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
	g := linkgraph.New(v, s.Role)
	if g.Whole() {
		return Decision{}
	}
	oldest := g.Oldest(func(i int) bool { return g.Counts[i] })
	if oldest < 0 {
		return downAll(g, "nobody has the role "+s.Role)
	}
	set, ok := g.Largest([]int{oldest}, nil)
	why := fmt.Sprintf("with the oldest, %s", g.Members[oldest].Addr)
	if own := g.Weight(set); ok && !s.EvenIfAlone && own == 1 && g.Total()-own >= 2 {
		set, ok = g.Largest(nil, []int{oldest})
		why = fmt.Sprintf("the oldest, %s, is alone", g.Members[oldest].Addr)
	}
	if !ok {
		return downAll(g, "too many broken links to tell who should survive")
	}
	d := survive(g, set, why)
	if d.Verdict == DownOthers && !s.survivesWorstCase(g, set) {
		return downAll(g, "the other side may have seen members go up or leave, and decide otherwise")
	}
	return d
}

// survivesWorstCase reports whether the group set still wins if the other side of the partition has
// seen different status changes, and may therefore regard another member as the oldest, or the
// oldest as isolated.
func (s KeepOldest) survivesWorstCase(g *linkgraph.Graph, set []bool) bool {
	stays := func(i int) bool { return g.Counts[i] && g.Members[i].Status != membership.Leaving }
	oldest := g.Oldest(stays)
	if oldest < 0 || slices.ContainsFunc(g.Downed, func(m membership.Member) bool { return m.Older(g.Members[oldest]) }) {
		return false
	}
	if s.EvenIfAlone {
		return set[oldest]
	}
	own, others := 0, 0
	for i, m := range g.Members {
		switch {
		case !m.HasRole(s.Role) || m.Status == membership.Leaving:
		case set[i]:
			own++
		default:
			others++
		}
	}
	if set[oldest] {
		// A member that is Down here may still count there, because only its removal proves that all
		// members know.
		return own > 1 || others+len(g.Downed) < 2
	}
	return others == 1 && own >= 2
}

// All downs all members if any of them stays unreachable for StableAfter. It is for small clusters
// that restart quickly and must never split in two.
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
	g := linkgraph.New(v, "")
	if g.Whole() {
		return Decision{}
	}
	return downAll(g, "somebody is unreachable")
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

// among formats role for a strategy's String method, or returns "" if role is empty. It uses no
// quotes, because they would be escaped in log lines.
func among(role string) string {
	if role == "" {
		return ""
	}
	return "role=" + role + " "
}
