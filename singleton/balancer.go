package singleton

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

// minSurvey and maxSurvey bound the interval between surveys, in which the instance's host asks the
// other hosts for their load. The interval is reset to minSurvey when the membership changes, and
// doubles after each survey that finds no better host.
const minSurvey, maxSurvey = 3 * time.Second, 30 * time.Second

// balancer moves the instance to a less loaded host. It is used only for singletons that are spread
// over their hosts, such as projections; see [component.Tally]. The current host asks the other
// hosts for their load (a survey), asks the best of them to accept the instance (a claim), and
// moves the instance if that host agrees.
//
// The balancer runs during the manager's turn. A nil balancer does nothing.
type balancer struct {
	name     string
	core     *core.Core
	tally    *component.Tally
	wasReady *actor.Latch

	// first is set while this node is the host that should run the instance. The instance then
	// counts towards this node's load.
	first  bool
	moving bool // the local instance is stopping in order to move
	// dueAt is the time of the next survey of the hosts' load. While the balancer waits for answers
	// from other hosts, it is the deadline for those answers.
	dueAt    time.Time
	attempts int

	// offers holds the load that each host has reported in the current survey. It is nil if no
	// survey is in progress.
	offers map[membership.Node]component.Load
	// claimed is the host that was asked to accept the instance and hasn't answered yet, or zero.
	claimed membership.Node
}

// receive lets the balancer react to the manager's current message. The manager calls it for every
// message, before it performs the core's effects.
func (b *balancer) receive(ctx *actor.Context) {
	if b == nil {
		return
	}
	switch m := ctx.Message().(type) {
	case cluster.Change:
		b.attempts = 0
		b.pause(ctx.Now())
	case core.Fitness:
		if m.Survey && b.core.Standby() {
			b.send(ctx, m.From, core.Offer{From: b.core.Self, Load: b.load(ctx.Now())})
		}
	case core.Claim:
		b.answerClaim(ctx, m)
	case core.Offer:
		b.offered(ctx, m)
	}
	if first := b.core.Oldest(); first != b.first {
		b.first, b.attempts = first, 0
		b.tally.SetRunning(b.name, first)
		b.pause(ctx.Now())
	}
	if b.moving && (b.core.Idle() || b.first) {
		b.moving = false
		b.tally.SetMoving(ctx.Self(), false)
	}
}

func (b *balancer) load(now time.Time) component.Load {
	return component.Load{Instances: b.tally.Instances(now), WasReady: b.wasReady.IsOpen()}
}

// pause stops waiting for answers from other hosts, and schedules the next survey of their load.
func (b *balancer) pause(now time.Time) {
	b.offers, b.claimed = nil, membership.Node{}
	b.tally.EndTurn(b.name)
	b.dueAt = now.Add(actor.Backoff{Min: minSurvey, Max: maxSurvey}.Delay(b.attempts, nil))
}

func (b *balancer) tick(ctx *actor.Context) {
	switch now := ctx.Now(); {
	case b == nil || !b.first || now.Before(b.dueAt):
	case b.claimed != membership.Node{}:
		b.pause(now)
	case b.offers != nil:
		b.claim(ctx)
	default:
		b.survey(ctx)
	}
}

func (b *balancer) survey(ctx *actor.Context) {
	now, hosts := ctx.Now(), b.core.Destinations()
	own, ideal := b.load(now), component.Load{WasReady: true}
	if len(hosts) == 0 || !ideal.Relieves(own) {
		b.pause(now)
		return
	}
	// Only one singleton of this node looks for another host at a time. Otherwise several would
	// move on the basis of the same load figures, and overshoot.
	if !b.tally.TakeTurn(now, b.name, 3*b.core.Retry) {
		return
	}
	b.offers, b.dueAt = map[membership.Node]component.Load{}, now.Add(b.core.Retry)
	for _, host := range hosts {
		b.send(ctx, host, core.Fitness{From: b.core.Self, Survey: true})
	}
}

func (b *balancer) answerClaim(ctx *actor.Context, m core.Claim) {
	if !b.core.Standby() {
		return
	}
	own := b.load(ctx.Now())
	agreed := b.tally.Expect(ctx.Now(), b.name, own.WasReady, m.Load)
	b.send(ctx, m.From, core.Offer{From: b.core.Self, Load: own, Agreed: agreed})
}

func (b *balancer) offered(ctx *actor.Context, m core.Offer) {
	switch {
	case m.From == b.claimed:
		b.pause(ctx.Now())
		if m.Agreed && b.core.MoveTo(ctx.Now(), m.From) {
			b.moving = true
			b.tally.SetMoving(ctx.Self(), true)
			ctx.Log().Info().Str("singleton", b.name).Str("to", m.From.Addr).Msg("singleton moves to a host with less load")
		}
	case b.offers != nil:
		b.offers[m.From] = m.Load
		if !slices.ContainsFunc(b.core.Destinations(), b.isSilent) {
			b.claim(ctx)
		}
	}
}

func (b *balancer) isSilent(host membership.Node) bool {
	_, answered := b.offers[host]
	return !answered
}

// claim asks the least loaded host to accept the instance. It considers the hosts in the order of
// succession, and stops at the first that hasn't answered the survey. A move needs the cooperation
// of every host before the destination, and a silent host may not have started the singleton.
func (b *balancer) claim(ctx *actor.Context) {
	now := ctx.Now()
	own := b.load(now)
	var best membership.Node
	for _, host := range b.core.Destinations() {
		if b.isSilent(host) {
			break
		}
		if offer := b.offers[host]; offer.Relieves(own) && (best == membership.Node{} || offer.IsBetter(b.offers[best])) {
			best = host
		}
	}
	if best == (membership.Node{}) {
		b.attempts++
		b.pause(now)
		return
	}
	b.offers, b.claimed, b.dueAt = nil, best, now.Add(b.core.Retry)
	b.send(ctx, best, core.Claim{From: b.core.Self, Load: own})
}

func (b *balancer) send(ctx *actor.Context, to membership.Node, msg any) {
	ctx.Tell(managerAt(ctx.System(), to, b.name), msg)
}
