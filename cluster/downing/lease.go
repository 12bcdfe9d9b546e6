package downing

import (
	"cmp"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/linkgraph"
)

// LeaseMajority keeps the side of a partition that first records the other members as expelled in
// the cluster's lease, which at most one side can do. The majority tries first and usually wins, but
// a minority survives if the whole majority has crashed, so a cluster of two survives the loss of
// either node. All nodes must be able to reach the lease store even during a partition, because a
// node that can't reach it downs itself. With package troupe, that store defaults to the journal's
// database.
type LeaseMajority struct {
	// StableAfter and UnstableFor set the delay before a downing decision. See [Timing].
	StableAfter, UnstableFor time.Duration
	// Role, if not empty, restricts the members that count towards the size of a side to those with
	// this role.
	Role string
	// MinorityDelay is how much later than the majority a smaller side asks for the lease.
	// Default [MinorityDelay]. With a lower value, a minority is more likely to overtake a
	// majority whose leader decides late.
	MinorityDelay time.Duration
	// ReleaseAfter is how long the lease lists the expelled members after they have been
	// removed. Default [ReleaseAfter]. It must be longer than the time that can pass between the
	// decisions of two sides. With a higher value, the list, which has room for about 40 members,
	// fills up sooner.
	ReleaseAfter time.Duration
}

// Defaults for the fields of the same names in [LeaseMajority].
const (
	MinorityDelay = 2 * time.Second
	ReleaseAfter  = 40 * time.Second
)

// Timing implements Strategy.
func (s LeaseMajority) Timing() Timing { return Timing{s.StableAfter, s.UnstableFor} }

// String implements Strategy.
func (s LeaseMajority) String() string {
	return fmt.Sprintf("lease-majority(%s%v delay=%v release=%v)", among(s.Role), s.Timing(), s.minorityDelay(), s.releaseAfter())
}

func (s LeaseMajority) minorityDelay() time.Duration {
	return cmp.Or(s.MinorityDelay, MinorityDelay)
}
func (s LeaseMajority) releaseAfter() time.Duration { return cmp.Or(s.ReleaseAfter, ReleaseAfter) }

// Decide implements Strategy. If links are broken, it normally returns [AskLease] for this node's
// side. That side is the largest fully connected group, if this node belongs to it. Otherwise it is
// the largest group that contains this node and no member of that first group.
func (s LeaseMajority) Decide(v membership.View) Decision {
	g := linkgraph.New(v, s.Role)
	if g.Whole() {
		return Decision{}
	}
	set, _, ok := g.LeaseSide()
	if !ok {
		return downAll(g, "too many broken links to tell who should survive")
	}
	d := survive(g, set, fmt.Sprintf("%d of %d can all talk to each other", g.Weight(set), g.Total()))
	d.Verdict = AskLease
	for i, in := range set {
		if in {
			d.Otherwise = append(d.Otherwise, g.Members[i].Node)
		}
	}
	if g.Weight(set) == 0 { // a side without any counted member must not continue alone
		return Decision{Verdict: DownOwn, Down: d.Otherwise, Why: "no member on this side counts in the downing decision"}
	}
	return d
}
