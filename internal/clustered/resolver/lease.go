package resolver

import (
	"cmp"
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/linkgraph"
)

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

// ask reports whether to ask for the lease now, for the members in side. The leader of the largest
// group asks at once. All other nodes ask after MinorityDelay if the partition persists, so a side
// whose leader has died also gets a decision. A side whose members are all leaving waits twice as
// long, because no node would remain if it won.
func (l *leasing) ask(now time.Time, s downing.Strategy, v membership.View, side []membership.Node, leads bool) bool {
	majority, ok := s.(downing.LeaseMajority)
	if !ok {
		return false
	}
	later, delay := !leads || goesFirst(majority, v) != nil, cmp.Or(majority.MinorityDelay, downing.MinorityDelay)
	stays := func(n membership.Node) bool {
		m, _ := v.Member(n)
		return m.Status.IsUp()
	}
	if !slices.ContainsFunc(side, stays) {
		later, delay = true, 2*delay
	}
	l.release = releaseAfter(majority)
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
func (r *Resolver) Answer(now time.Time, v membership.View, answer LeaseAnswer) downing.Decision {
	if r.lease.phase != leaseAsked {
		return downing.Decision{}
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
	case d.Verdict != downing.AskLease:
	case ours:
		d = downing.Decision{}
	case answer.granted:
		d.Verdict = downing.DownOthers
		r.lease.awaited = append(awaited, d.Down...)
	default:
		d.Verdict, d.Down = downing.DownOwn, d.Otherwise
		d.Why += ", and didn't get the lease"
	}
	d.Otherwise = nil
	r.restart(now, len(linkgraph.New(v, "").Counted()))
	return d
}

// goesFirst returns the members of the group that may request the lease before v.Self's side, or nil
// if that side goes first. It requires that s decides on [downing.AskLease] for v.
func goesFirst(s downing.LeaseMajority, v membership.View) []membership.Node {
	_, first, _ := linkgraph.New(v, s.Role).LeaseSide()
	return first
}

func releaseAfter(s downing.LeaseMajority) time.Duration {
	return cmp.Or(s.ReleaseAfter, downing.ReleaseAfter)
}
