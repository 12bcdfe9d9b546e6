package downing

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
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
	d, _ := s.decide(v)
	return d
}

// decide implements [LeaseMajority.Decide]. The extra result, first, lists the members of the group
// that may request the lease before this node's side. It is nil if this node's side goes first.
func (s LeaseMajority) decide(v membership.View) (d Decision, first []membership.Node) {
	g := newGraph(v, s.Role)
	if g.whole() {
		return Decision{}, nil
	}
	self := slices.IndexFunc(g.members, func(m membership.Member) bool { return m.Node == v.Self })
	set, ok := g.largest(nil, nil)
	if ok && self >= 0 && !set[self] {
		var others []int
		for i, in := range set {
			if in {
				others = append(others, i)
				first = append(first, g.members[i].Node)
			}
		}
		set, ok = g.largest([]int{self}, others)
	}
	if !ok || self < 0 {
		return g.downAll("too many broken links to tell who should survive"), nil
	}
	d = g.survive(set, fmt.Sprintf("%d of %d can all talk to each other", g.weight(set), g.total()))
	d.Verdict = AskLease
	for i, in := range set {
		if in {
			d.Otherwise = append(d.Otherwise, g.members[i].Node)
		}
	}
	if g.weight(set) == 0 { // a side without any counted member must not continue alone
		return Decision{Verdict: DownOwn, Down: d.Otherwise, Why: "no member on this side counts in the downing decision"}, nil
	}
	return d, first
}

type leasePhase uint8

const (
	leaseNone  leasePhase = iota
	leaseLater            // the lease request is delayed, so that another node can go first
	leaseAsked            // the lease has been requested, and the answer is pending
	leaseHeld
)

// leasing tracks a node's use of the cluster's lease.
type leasing struct {
	phase leasePhase
	// at is the time to request the lease in the phase leaseLater, and the time to release it in
	// the phase leaseHeld.
	at      time.Time
	release time.Duration
	// awaited lists the members that this node has downed under the lease and that haven't been
	// removed yet. The lease is kept until they have been.
	awaited []membership.Node
	// ended lists the members with proof of death for which [Resolver.StepEnded] has made the
	// pending lease request. It is nil for other requests.
	ended []membership.Node
}

// next returns when the lease should be released, or the zero time if no release is scheduled.
func (l *leasing) next() time.Time {
	if l.phase == leaseHeld {
		return l.at
	}
	return time.Time{}
}

// ask reports whether to ask for the lease now. The leader of the largest group asks at
// once. All other nodes ask after MinorityDelay if the partition persists, so a side whose
// leader has died also gets a decision. A side whose members are all leaving waits twice as long,
// because no node would remain if it won.
func (l *leasing) ask(now time.Time, s Strategy, v membership.View, leads bool) bool {
	majority, ok := s.(LeaseMajority)
	if !ok {
		return false
	}
	d, first := majority.decide(v)
	later, delay := first != nil || !leads, majority.minorityDelay()
	stays := func(n membership.Node) bool {
		m, _ := v.Member(n)
		return m.Status.IsUp()
	}
	if !slices.ContainsFunc(d.Otherwise, stays) {
		later, delay = true, 2*delay
	}
	l.release = majority.releaseAfter()
	switch {
	case l.phase == leaseHeld || !later && l.phase == leaseNone:
	case l.phase == leaseNone:
		l.phase, l.at = leaseLater, now.Add(delay)
		return false
	case now.Before(l.at):
		return false
	}
	l.phase, l.at = leaseAsked, time.Time{}
	return true
}

// giveUp cancels a delayed lease request, for example because all links have recovered.
func (l *leasing) giveUp() {
	if l.phase == leaseLater {
		*l = leasing{}
	}
}

// free reports whether it is time to release the lease: the members downed under it have been
// removed from v, and ReleaseAfter has passed since. It returns true only once for each
// acquisition.
func (l *leasing) free(now time.Time, v membership.View) bool {
	if l.phase != leaseHeld {
		return false
	}
	l.awaited = slices.DeleteFunc(l.awaited, func(n membership.Node) bool {
		_, there := v.Member(n)
		return !there
	})
	if len(l.awaited) == 0 && l.at.IsZero() {
		l.at = now.Add(l.release)
	}
	if l.at.IsZero() || now.Before(l.at) {
		return false
	}
	*l = leasing{}
	return true
}

// LeaseAnswer is the answer to a request for the lease.
//
// LeaseAnswer is for Troupe's own packages. It keeps working, but programs don't need it.
type LeaseAnswer struct {
	granted bool
	holder  string
}

// The outcomes of a lease request, for [Resolver.Answer]. Use Refused also if the store didn't
// answer.
var (
	Granted = LeaseAnswer{granted: true}
	Refused = LeaseAnswer{}
)

// RefusedFor is [Refused] with a known holder of the lease, named by its
// [membership.Node.String].
func RefusedFor(holder string) LeaseAnswer { return LeaseAnswer{holder: holder} }

// Answer handles the outcome of the lease request that followed an AskLease decision, and returns
// the decision to carry out. v is the current view, which may have changed since the request.
//
// Two nodes on the same side of a partition may both request the lease. This happens if the other
// side has reported the leader as unreachable, so that a second node acts as the leader too. A
// refusal therefore doesn't down this node if the lease's holder is on its own side.
func (r *Resolver) Answer(now time.Time, v membership.View, answer LeaseAnswer) Decision {
	if r.lease.phase != leaseAsked {
		return Decision{}
	}
	if r.lease.ended != nil {
		return r.answerEnded(v, answer)
	}
	d := r.strategy.Decide(v)
	awaited := r.lease.awaited
	r.lease = leasing{release: r.lease.release}
	if answer.granted {
		r.lease.phase = leaseHeld
	}
	ours := slices.ContainsFunc(d.Otherwise, func(n membership.Node) bool { return n.String() == answer.holder && n != v.Self })
	switch {
	case d.Verdict != AskLease:
	case ours:
		d = Decision{}
	case answer.granted:
		d.Verdict = DownOthers
		r.lease.awaited = append(awaited, d.Down...)
	default:
		d.Verdict, d.Down = DownOwn, d.Otherwise
		d.Why += ", and didn't get the lease"
	}
	d.Otherwise = nil
	r.restart(now, len(newGraph(v, "").counted()))
	return d
}
