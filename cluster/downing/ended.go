package downing

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// StepEnded is [Resolver.Step] for members whose processes are proven to have ended. The result downs those members at
// once if the strategy would down no other member. Otherwise the result is the zero Decision, and the usual wait
// holds: proof never makes a node go down sooner. Under [LeaseMajority], the lease is requested once for each group of
// members, and a refusal has no consequence.
func (r *Resolver) StepEnded(v membership.View, ended []membership.Node) Decision {
	d := r.decideEnded(v, ended)
	if d.Verdict != AskLease {
		return d
	}
	if r.lease.phase == leaseAsked || r.lease.phase == leaseLater || slices.Equal(d.Down, r.askedFor) {
		return Decision{}
	}
	majority, ok := r.strategy.(LeaseMajority)
	if !ok {
		return Decision{}
	}
	r.askedFor = d.Down
	r.lease.phase, r.lease.at, r.lease.release, r.lease.ended = leaseAsked, time.Time{}, majority.releaseAfter(), d.Down
	return d
}

// decideEnded returns the decision that the leader would make once all members had reported the ended members, or
// the zero Decision unless that decision downs only ended members.
func (r *Resolver) decideEnded(v membership.View, ended []membership.Node) Decision {
	undecided := func(n membership.Node) bool {
		m, ok := v.Member(n)
		return ok && m.Status != membership.Down && m.Status != membership.Exiting
	}
	if !slices.ContainsFunc(ended, undecided) {
		return Decision{}
	}
	var broken [][2]membership.Node
	for _, record := range v.Reachability().Records() {
		if !slices.Contains(ended, record.Observer) {
			broken = append(broken, [2]membership.Node{record.Observer, record.Subject})
		}
	}
	for _, m := range v.Members() {
		for _, n := range ended {
			if m.Node != n {
				broken = append(broken, [2]membership.Node{m.Node, n})
			}
		}
	}
	reported := membership.ViewOf(membership.Assemble(v.Created, v.Members(), broken...), v.Self)
	if !responsible(reported) {
		return Decision{}
	}
	d := r.strategy.Decide(reported)
	downsLiving := slices.ContainsFunc(d.Down, func(n membership.Node) bool { return !slices.Contains(ended, n) })
	if d.Verdict != DownOthers && d.Verdict != AskLease || !slices.ContainsFunc(d.Down, undecided) || downsLiving {
		return Decision{}
	}
	d.Why += ", and the processes of the others have ended"
	return d
}

// answerEnded handles the answer to a request of [Resolver.StepEnded].
func (r *Resolver) answerEnded(v membership.View, answer LeaseAnswer) Decision {
	ended := r.lease.ended
	r.lease.phase, r.lease.ended = leaseNone, nil
	if !answer.granted {
		r.lease.awaited = nil
		return Decision{}
	}
	r.lease.phase = leaseHeld
	d := r.decideEnded(v, ended)
	if d.Verdict != AskLease {
		return Decision{}
	}
	r.lease.awaited = append(r.lease.awaited, d.Down...)
	return Decision{Verdict: DownOthers, Down: d.Down, Why: d.Why}
}
