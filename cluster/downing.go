package cluster

import (
	"errors"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/internal/expulsion"
	"github.com/troupe-go/troupe/cluster/internal/proof"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/resolver"
	"github.com/troupe-go/troupe/internal/gossip"
)

// downer drives the downing resolver, and carries out its decisions. It is used only within
// the turns of the cluster daemon.
type downer struct {
	c        *Cluster
	core     *gossip.Core
	resolver *resolver.Resolver
	prover   *prover
	expeller *expeller
	// step passes an input to the membership core.
	step func(*actor.Context, gossip.Input)
	// otherSide holds the members that were unreachable when this node decided to down itself. Later
	// views don't show them, because the reports of a downed node no longer count.
	otherSide []membership.Member
}

func newDowner(c *Cluster, core *gossip.Core, p *prover) (d *downer, err error) {
	d = &downer{c: c, core: core, prover: p, resolver: resolver.New(c.cfg.downing())}
	if d.expeller, err = newExpeller(c); err != nil {
		return nil, err
	}
	d.expeller.decided = d.storeDecided
	return d, nil
}

// update passes the current view to the resolver and carries out its decision. It reports whether
// it has downed a member or marked one as terminated.
func (d *downer) update(ctx *actor.Context) bool {
	dead := d.prover.dead()
	if d.markEnded(ctx, dead) || d.decide(ctx, d.resolver.StepEnded(d.core.View(), dead)) {
		return true
	}
	return d.decide(ctx, d.resolver.Step(ctx.Now(), d.core.View()))
}

// markEnded speeds up the removal of a member whose process is proven to have exited; dead lists
// those members. A member that is Down isn't removed at once while it still counts as reachable.
// markEnded finds one such member in dead, sets its reachability to Terminated, and returns true.
// It returns false if there is none, or if this node isn't the leader.
//
// Members that aren't Down yet are skipped. Marking one would make it unreachable, and on the
// losing side of a partition that would start the wait for the downing decision too early.
func (d *downer) markEnded(ctx *actor.Context, dead []membership.Node) bool {
	v := d.core.View()
	for _, n := range dead {
		m, _ := v.Member(n)
		if m.Status != membership.Down || len(v.AccusedBy(n)) > 0 || v.Reachability().Status(v.Self, n) == membership.Terminated {
			continue
		}
		if leader, ok := v.Leader(); ok && leader.Node == v.Self {
			d.step(ctx, gossip.Quarantined{Node: n})
			return true
		}
	}
	return false
}

// decide carries out a decision of the resolver, and reports whether it declared any node dead.
func (d *downer) decide(ctx *actor.Context, decision downing.Decision) bool {
	switch {
	case decision.Verdict == downing.AskLease:
		d.report(ctx, decision, d.cause(decision)+"; the lease decides which side survives")
		d.expeller.apply(ctx, expulsion.Request{Losers: decision.Down})
	case len(decision.Down) > 0:
		d.report(ctx, decision, d.cause(decision))
		if d.isProven(decision) {
			d.prover.apply(ctx, proof.Downing{Nodes: decision.Down})
		}
		if d.otherSide == nil && slices.Contains(decision.Down, d.c.self) {
			d.otherSide = d.core.View().Unreachable()
		}
		d.step(ctx, gossip.DownNodes{Nodes: decision.Down})
		return true
	}
	return false
}

// isProven reports whether a decision downs only members that are proven dead.
func (d *downer) isProven(decision downing.Decision) bool {
	dead := d.prover.dead()
	return len(dead) > 0 && !slices.ContainsFunc(decision.Down, func(n membership.Node) bool { return !slices.Contains(dead, n) })
}

// cause describes what triggered a downing decision, for the log.
func (d *downer) cause(decision downing.Decision) string {
	if d.isProven(decision) {
		return "members are proven dead"
	}
	return "members have been cut off for too long"
}

func (d *downer) report(ctx *actor.Context, decision downing.Decision, text string) {
	ctx.Log().Warn().Stringer("decision", decision).Msg(text)
	d.c.counters.decided(decision.Verdict)
	ctx.System().Publish(decision)
}

// storeDecided carries out what the lease store has decided under [downing.LeaseMajority].
func (d *downer) storeDecided(ctx *actor.Context, e expulsion.Effect) {
	switch e := e.(type) {
	case expulsion.Expelled:
		verdict := downing.DownOthers
		if slices.Contains(e.Nodes, d.c.self) {
			verdict = downing.DownOwn
		}
		d.restart(ctx)
		d.decide(ctx, downing.Decision{Verdict: verdict, Down: e.Nodes, Why: "the lease store records them as expelled"})
	case expulsion.Withdrawn:
		d.restart(ctx)
	case expulsion.Refused:
		ctx.Log().Warn().Err(e.Err).Msg("the lease was not granted")
		answer := resolver.Refused
		if held, ok := errors.AsType[*lease.HeldError](e.Err); ok {
			answer = resolver.RefusedFor(held.Owner)
		}
		d.decide(ctx, d.resolver.Answer(ctx.Now(), d.core.View(), answer))
	case expulsion.Unconfirmed:
		ctx.Log().Warn().Err(e.Err).Msg("the lease was not granted")
		d.decide(ctx, downing.Decision{
			Verdict: downing.DownOwn, Down: []membership.Node{d.c.self},
			Why: "another side may have expelled this node, and the lease store hasn't ruled that out",
		})
	}
}

// restart replaces the resolver, so that it waits anew before it decides about any links that are
// still broken. That is safe because the expeller stops this node if it is expelled meanwhile. The
// resolver isn't told that a request was granted: it would then act as the holder of a lock, and
// skip MinorityDelay in the next partition.
func (d *downer) restart(ctx *actor.Context) {
	d.resolver = resolver.New(d.c.cfg.downing())
	d.resolver.Step(ctx.Now(), d.core.View()) // the first step never decides
}
