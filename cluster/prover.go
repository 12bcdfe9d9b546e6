package cluster

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/internal/proof"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/ended"
	"github.com/troupe-go/troupe/internal/clustered/lifeline"
	"github.com/troupe-go/troupe/internal/gossip"
)

// prover collects proof of death. It keeps lifelines to the members that this node monitors, and
// drives a [proof.Tally], which counts the reports of closed lifelines. It is used only within the
// turns of the cluster daemon, and does nothing without [Config.ProofOfDeath].
type prover struct {
	c         *Cluster
	tally     *proof.Tally // counts reports of closed lifelines; nil without ProofOfDeath
	lifelines lifeline.Keeper
	kept      []lifeline.Peer
	// proven is called when the process of a node is proven to have ended.
	proven func(*actor.Context, membership.Node)
}

func newProver(c *Cluster, proven func(*actor.Context, membership.Node)) (*prover, error) {
	p := &prover{c: c, proven: proven}
	if !c.cfg.ProofOfDeath {
		return p, nil
	}
	var err error
	if p.lifelines, err = ended.Lifelines(c.sys); err != nil {
		return nil, err
	}
	p.lifelines.Enable()
	p.tally = proof.New(proof.Settings{Self: c.self, MonitoredBy: c.cfg.Heartbeat.MonitoredBy, RepeatEvery: c.cfg.Heartbeat.Every})
	return p, nil
}

// setView keeps lifelines open to the members that this node monitors in v, and passes v to the
// tally.
func (p *prover) setView(ctx *actor.Context, v membership.View) {
	if p.tally == nil {
		return
	}
	var peers []lifeline.Peer
	for _, n := range gossip.HeartbeatTargets(v, p.c.cfg.Heartbeat.MonitoredBy) {
		peers = append(peers, lifeline.Peer{Addr: n.Addr, UID: n.UID})
	}
	if !slices.Equal(peers, p.kept) {
		p.kept = peers
		p.lifelines.Keep(peers)
	}
	p.apply(ctx, proof.ViewChanged{View: v})
}

// apply passes an input to the [proof.Tally], which decides whether a member's process has exited.
// It sends the resulting notices to other members, and records any proof of death. It does nothing
// without Config.ProofOfDeath.
func (p *prover) apply(ctx *actor.Context, in proof.Input) {
	if p.tally == nil {
		return
	}
	for _, e := range p.tally.Step(ctx.Now(), in) {
		switch e := e.(type) {
		case proof.Send:
			p.c.refTo(e.To, daemonPath).Tell(e.Notice)
		case proof.Proven:
			p.accept(ctx, e.Node)
		case proof.Check:
			p.c.refTo(e.Node, heartbeatPath).Tell(heartbeat{p.c.self, firstProofSeq + e.Number})
		case proof.Refuted:
			p.revoke(ctx, e)
		}
	}
}

// accept records the proof of death of n where the other components of this node can see it, and
// notifies the daemon. Repeated calls have no effect.
func (p *prover) accept(ctx *actor.Context, n membership.Node) {
	known := ended.Of(p.c.sys)
	if known.Has(n) {
		return
	}
	known.Add(n)
	ctx.Log().Warn().Stringer("node", n).Msg("the process of a member has ended")
	p.proven(ctx, n)
}

// revoke withdraws any proof of death of a member that has turned out to be running, and replaces
// the lifeline to it if that has closed.
func (p *prover) revoke(ctx *actor.Context, r proof.Refuted) {
	ended.Of(p.c.sys).Remove(r.Node)
	if !r.Reopen {
		return
	}
	ctx.Log().Warn().Stringer("node", r.Node).
		Msg("a member seemed to have exited, but still answers: something between the nodes imitates an exit, so turn ProofOfDeath off (-proof-of-death=false)")
	// A lifeline that has reported a death never dials again, so remove it and add a new one.
	closed := lifeline.Peer{Addr: r.Node.Addr, UID: r.Node.UID}
	p.lifelines.Keep(slices.DeleteFunc(slices.Clone(p.kept), func(peer lifeline.Peer) bool { return peer == closed }))
	p.lifelines.Keep(p.kept)
}

// dead returns the members that are proven dead.
func (p *prover) dead() []membership.Node {
	if p.tally == nil {
		return nil
	}
	return p.tally.Dead()
}

// next returns when the next [proof.Tick] is due, or the zero time if none is needed.
func (p *prover) next() time.Time {
	if p.tally == nil {
		return time.Time{}
	}
	return p.tally.Next()
}
