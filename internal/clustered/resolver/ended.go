package resolver

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/membership"
)

// StepEnded decides about the members in ended, for which there is proof of death. It returns a
// decision to down them at once, provided that the strategy would down no other member. Otherwise
// it returns the zero Decision, and the usual wait of [Resolver.Step] applies, so a proof never
// causes a running node to be downed sooner.
//
// Under [downing.LeaseMajority], the lease is requested once for each set of dead members. If that request
// is refused, nobody is downed.
func (r *Resolver) StepEnded(v membership.View, ended []membership.Node) downing.Decision {
	d := r.decideEnded(v, ended)
	if d.Verdict != downing.AskLease {
		return d
	}
	if r.lease.phase == leaseAsked || r.lease.phase == leaseLater || slices.Equal(d.Down, r.askedFor) {
		return downing.Decision{}
	}
	majority, ok := r.strategy.(downing.LeaseMajority)
	if !ok {
		return downing.Decision{}
	}
	r.askedFor = d.Down
	r.lease.phase, r.lease.at, r.lease.release, r.lease.ended = leaseAsked, time.Time{}, releaseAfter(majority), d.Down
	return d
}

// decideEnded returns the decision that the strategy would make if every member had already
// reported the dead members in ended as unreachable. It returns the zero Decision if this node
// wouldn't be the leader, or if the decision would down any other member.
func (r *Resolver) decideEnded(v membership.View, ended []membership.Node) downing.Decision {
	undecided := func(n membership.Node) bool {
		m, ok := v.Member(n)
		return ok && m.Status != membership.Down && m.Status != membership.Exiting
	}
	if !slices.ContainsFunc(ended, undecided) {
		return downing.Decision{}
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
		return downing.Decision{}
	}
	d := r.strategy.Decide(reported)
	downsLiving := slices.ContainsFunc(d.Down, func(n membership.Node) bool { return !slices.Contains(ended, n) })
	if d.Verdict != downing.DownOthers && d.Verdict != downing.AskLease || !slices.ContainsFunc(d.Down, undecided) || downsLiving {
		return downing.Decision{}
	}
	d.Why += ", and the processes of the others have ended"
	return d
}

// answerEnded handles the outcome of the lease request that [Resolver.StepEnded] made in order to
// down members for which there is proof of death. It returns the decision to down them if the lease
// was granted, and the strategy still reaches that decision in the view v.
func (r *Resolver) answerEnded(v membership.View, answer LeaseAnswer) downing.Decision {
	ended := r.lease.ended
	r.lease.phase, r.lease.ended = leaseNone, nil
	if !answer.granted {
		r.lease.awaited = nil
		return downing.Decision{}
	}
	r.lease.phase = leaseHeld
	d := r.decideEnded(v, ended)
	if d.Verdict != downing.AskLease {
		return downing.Decision{}
	}
	r.lease.awaited = append(r.lease.awaited, d.Down...)
	return downing.Decision{Verdict: downing.DownOthers, Down: d.Down, Why: d.Why}
}
