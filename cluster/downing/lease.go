package downing

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// LeaseMajority keeps the side that gets the cluster's lease, which at most one side can.
// The side with the majority asks first and usually wins, but if all of it is dead, the
// rest carries on. The strategy needs a store that all nodes can reach, even during a
// partition: a side that can't reach it goes down.
type LeaseMajority struct {
	// StableAfter and UnstableFor set the delay before a downing decision. See [Timing].
	StableAfter, UnstableFor time.Duration
	// Role, if not empty, means that only members with this role count.
	Role string
	// MinorityDelay is how much later than the majority a smaller side asks for the lease.
	// Default [MinorityDelay]. With a lower value, a minority is more likely to overtake a
	// majority whose leader decides late.
	MinorityDelay time.Duration
	// ReleaseAfter is how long the lease is kept after the members declared dead have been
	// removed. Default [ReleaseAfter]. It must be longer than the time that can pass between the
	// decisions of two sides. With a higher value, another partition soon afterwards may
	// find the lease still held by a node on one side.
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

// Decide implements Strategy. The largest group, on which nodes with equal views agree,
// asks for the lease first. A node outside it asks for the largest group without any
// member of the first.
func (s LeaseMajority) Decide(v membership.View) Decision {
	d, _ := s.decide(v)
	return d
}

// decide also returns the group that asks before the viewing node's side, or nil if that
// side asks first.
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
	if g.weight(set) == 0 { // no member of this side counts, so it can't go on alone
		return Decision{Verdict: DownOwn, Down: d.Otherwise, Why: "nobody on this side has a say"}, nil
	}
	return d, first
}

type leasePhase uint8

const (
	leaseNone  leasePhase = iota
	leaseLater            // waiting, so that another node can ask first
	leaseAsked            // waiting for the answer
	leaseHeld
)

// leasing tracks a node's use of the cluster's lease.
type leasing struct {
	phase   leasePhase
	at      time.Time // with leaseLater, when to ask; with leaseHeld, when to give the lease back
	release time.Duration
	awaited []membership.Node // members declared dead while holding the lease, and not removed yet
	ended   []membership.Node // with leaseAsked, the members of a request by [Resolver.StepEnded]
}

// next returns when the lease can be given back.
func (l *leasing) next() time.Time {
	if l.phase == leaseHeld {
		return l.at
	}
	return time.Time{}
}

// ask reports whether to ask for the lease now. The leader of the largest group asks at
// once. All other nodes ask after MinorityDelay if the partition persists, so a side whose
// leader has died also gets a decision.
func (l *leasing) ask(now time.Time, s Strategy, v membership.View, leads bool) bool {
	majority, ok := s.(LeaseMajority)
	if !ok {
		return false
	}
	_, first := majority.decide(v)
	later := first != nil || !leads
	l.release = majority.releaseAfter()
	switch {
	case l.phase == leaseHeld || !later && l.phase == leaseNone:
	case l.phase == leaseNone:
		l.phase, l.at = leaseLater, now.Add(majority.minorityDelay())
		return false
	case now.Before(l.at):
		return false
	}
	l.phase, l.at = leaseAsked, time.Time{}
	return true
}

// giveUp stops waiting when all links have recovered.
func (l *leasing) giveUp() {
	if l.phase == leaseLater {
		*l = leasing{}
	}
}

// free reports whether to give the lease back now. It returns true only once.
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

// The possible answers. Use Refused as well if no answer came.
var (
	Granted = LeaseAnswer{granted: true}
	Refused = LeaseAnswer{}
)

// RefusedFor is [Refused] with a known holder of the lease, named by its
// [membership.Node.String].
func RefusedFor(holder string) LeaseAnswer { return LeaseAnswer{holder: holder} }

// Answer handles the answer to an AskLease decision, and returns what the node must carry
// out now. The view may have changed since the request. A node doesn't go down if another
// node on its own side has the lease: two nodes can both consider themselves the leader if
// members of the other side have reported one of them as unreachable.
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
