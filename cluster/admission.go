package cluster

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/internal/admission"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/concurrent"
)

// admitter runs the admission protocol, both for this node while it joins and for other nodes that
// ask this node to admit them. It is used only within the turns of the cluster daemon.
type admitter struct {
	c    *Cluster
	core *membership.Core
	// applicant tracks this node's own attempt to join. It is nil once the node has joined or given
	// up.
	applicant *admission.Applicant
	gate      admission.Gate
	sponsor   admission.Sponsor
	// decide passes a join request, with the outcome of its admission check, to the membership
	// core.
	decide func(*actor.Context, admission.Decision)
}

// receive handles m if it belongs to the admission protocol, and reports whether it does.
func (a *admitter) receive(ctx *actor.Context, m any) bool {
	switch m := m.(type) {
	case admission.PlainAck:
		// Both the applicant and the sponsor send probes, so the answer may be for either.
		a.apply(ctx, m)
		a.stepSponsor(ctx, m)
	case admission.Input:
		a.apply(ctx, m)
	case admission.SponsorInput:
		a.stepSponsor(ctx, m)
	default:
		return false
	}
	return true
}

func (a *admitter) isMember() bool {
	return !a.core.View().IsZero() && concurrent.Load(&a.c.last) == nil
}

// screen handles another node's application to join. If the applicant has reached all members, the
// membership core may admit it. Otherwise the applicant is sent the list of members to probe.
func (a *admitter) screen(ctx *actor.Context, m admission.Application) {
	if !a.isMember() {
		return
	}
	roster, passed := a.gate.Step(ctx.Now(), a.core.View(), m)
	if !passed {
		a.c.refTo(m.Join.From, daemonPath).Tell(roster)
	}
	a.decide(ctx, admission.Decision{Join: m.Join, Passed: passed})
}

func (a *admitter) stepSponsor(ctx *actor.Context, in admission.SponsorInput) {
	if a.isMember() {
		a.carryOut(ctx, a.sponsor.Step(ctx.Now(), a.core.View(), in))
	}
}

// apply passes an input to the state machine of this node's own attempt to join. It does nothing
// once that attempt is over.
func (a *admitter) apply(ctx *actor.Context, in admission.Input) {
	if a.applicant != nil {
		a.carryOut(ctx, a.applicant.Step(ctx.Now(), in))
		a.publish(ctx.Now())
	}
}

func (a *admitter) carryOut(ctx *actor.Context, effects []admission.Effect) {
	for _, e := range effects {
		switch e := e.(type) {
		case admission.Probe:
			a.c.refTo(e.To, heartbeatPath).Tell(heartbeat{a.c.self, probeSeq})
		case admission.Send:
			a.c.refTo(e.To, daemonPath).Tell(e.Message)
		case admission.Refer:
			ctx.Self().Tell(membership.Referred{To: e.To})
		case admission.Decision:
			a.decide(ctx, e)
		case admission.Warning:
			ctx.Log().Warn().Msg(e.Text)
		}
	}
}

// publish stores a description of the members that this joining node can't reach, for the error of
// [Cluster.Ready].
func (a *admitter) publish(now time.Time) {
	if a.applicant != nil {
		obstacle := a.applicant.Obstacle(now)
		concurrent.Store(&a.c.obstacle, &obstacle)
	}
}

// endApplication discards the state of this node's attempt to join.
func (a *admitter) endApplication() {
	a.applicant = nil
	concurrent.Store(&a.c.obstacle, new(string))
}
