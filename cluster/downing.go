package cluster

import (
	"cmp"
	"errors"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/internal/proof"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/clustered/owner"
)

// downer drives the downing resolver, and acquires and releases the cluster's lease on its behalf.
// It is used only within the turns of the cluster daemon.
type downer struct {
	c        *Cluster
	core     *membership.Core
	resolver *downing.Resolver
	prover   *prover
	lease    *owner.Client // client for the downing lease, or nil without Lease.Store
	// step passes an input to the membership core; arm sets the daemon's timer.
	step func(*actor.Context, membership.Input)
	arm  func(*actor.Context)
}

func newDowner(c *Cluster, core *membership.Core, p *prover) (d *downer, err error) {
	d = &downer{c: c, core: core, prover: p, resolver: downing.NewResolver(c.cfg.downing())}
	if l := c.cfg.Lease; l.Store != nil {
		d.lease, err = owner.NewClient(c.sys, l.Store, l.settings(c.Scope(), c.self))
	}
	return d, err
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
			d.step(ctx, membership.Quarantined{Node: n})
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
		d.acquireLease(ctx, decision.Down)
	case decision.Verdict == downing.FreeLease:
		d.releaseLease(ctx)
	case len(decision.Down) > 0:
		d.report(ctx, decision, d.cause(decision))
		if d.isProven(decision) {
			d.prover.apply(ctx, proof.Downing{Nodes: decision.Down})
		}
		d.step(ctx, membership.DownNodes{Nodes: decision.Down})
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

// errTooLate is the reason given when a node doesn't request the downing lease, because it has been
// out of contact for too long, for example during a process pause.
var errTooLate = errors.New("this node was silent for so long that the other side may have had the lease and given it back")

// leaseRefused is a message from the daemon to itself. It fails a request for the downing lease
// with errTooLate, without contacting the store.
type leaseRefused struct{}

// acquireLease makes one asynchronous attempt to acquire the lease, which this node needs before it
// may down the given nodes.
func (d *downer) acquireLease(ctx *actor.Context, nodes []membership.Node) {
	majority, _ := d.c.cfg.downing().(downing.LeaseMajority)
	kept := cmp.Or(majority.ReleaseAfter, downing.ReleaseAfter)
	// After such a long silence, the other side may have won the lease and released it again.
	// Acquiring it at this point would let both sides survive.
	if slices.ContainsFunc(nodes, func(n membership.Node) bool { return d.c.contacts.lost(n, kept) }) {
		ctx.Self().Tell(leaseRefused{})
		return
	}
	d.lease.Acquire(ctx, owner.Request{
		Granted: func(*owner.Hold) { d.answered(ctx, nil) },
		Failed:  func(err error) { d.answered(ctx, err) },
	})
}

// answered passes the outcome of a lease request to the resolver, and carries out the resulting
// decision. err is nil if the lease was granted.
func (d *downer) answered(ctx *actor.Context, err error) {
	if concurrent.Load(&d.c.last) != nil {
		return // this node's membership has ended
	}
	answer := downing.Granted
	if err != nil {
		ctx.Log().Warn().Err(err).Msg("the lease was not granted")
		answer = downing.Refused
		if held, ok := errors.AsType[*lease.HeldError](err); ok {
			answer = downing.RefusedFor(held.Owner)
		}
	}
	if !d.decide(ctx, d.resolver.Answer(ctx.Now(), d.core.View(), answer)) {
		d.arm(ctx)
	}
}

func (d *downer) releaseLease(ctx *actor.Context) {
	if d.lease == nil || !d.lease.Held() {
		return
	}
	d.lease.Release(ctx, func(err error) {
		if err != nil {
			ctx.Log().Warn().Err(err).Msg("the lease could not be given back; it is free after its TTL")
		}
	})
}
