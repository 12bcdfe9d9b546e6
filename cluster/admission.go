package cluster

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/internal/admission"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/opaque"
)

// admitter drives both sides of the admission protocol. It runs on the turn of the cluster daemon.
type admitter struct {
	c         *Cluster
	core      *membership.Core
	applicant *admission.Applicant // nil once the node has joined or ended
	gate      admission.Gate
	sponsor   admission.Sponsor
	// decide passes a request to the membership core.
	decide func(*actor.Context, admission.Decision)
}

// receive handles a message for the applicant or the sponsor, and reports whether m is one.
func (a *admitter) receive(ctx *actor.Context, m any) bool {
	switch m := m.(type) {
	case admission.PlainAck:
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

func (a *admitter) isMember() bool { return !a.core.View().IsZero() && opaque.Load(&a.c.last) == nil }

// screen lets the core admit a node that has reached all members, and tells any other node which members to reach.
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

// apply passes one input to this node's own application.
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

// publish updates the reason that [Cluster.Ready] gives.
func (a *admitter) publish(now time.Time) {
	if a.applicant != nil {
		obstacle := a.applicant.Obstacle(now)
		opaque.Store(&a.c.obstacle, &obstacle)
	}
}

// endApplication releases the applicant.
func (a *admitter) endApplication() {
	a.applicant = nil
	opaque.Store(&a.c.obstacle, new(string))
}
