package cluster

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/internal/proof"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/base/lifeline"
	"github.com/troupe-go/troupe/internal/local/ended"
)

// prover keeps lifelines to the members that this node monitors, and drives the tally of package proof. It runs on
// the turn of the cluster daemon. Without [Config.ProofOfDeath], the prover does nothing.
type prover struct {
	c         *Cluster
	tally     *proof.Tally // nil without the setting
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

// setView takes the current view.
func (p *prover) setView(ctx *actor.Context, v membership.View) {
	if p.tally == nil {
		return
	}
	var peers []lifeline.Peer
	for _, n := range membership.HeartbeatTargets(v, p.c.cfg.Heartbeat.MonitoredBy) {
		peers = append(peers, lifeline.Peer{Addr: n.Addr, UID: n.UID})
	}
	if !slices.Equal(peers, p.kept) {
		p.kept = peers
		p.lifelines.Keep(peers)
	}
	p.apply(ctx, proof.ViewChanged{View: v})
}

// apply passes an input to the tally, and carries out the effects.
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
		}
	}
}

// accept makes a proof known to the components of this node.
func (p *prover) accept(ctx *actor.Context, n membership.Node) {
	known := ended.Of(p.c.sys)
	if known.Has(n) {
		return
	}
	known.Add(n)
	ctx.Log().Warn().Stringer("node", n).Msg("the process of a member has ended")
	p.proven(ctx, n)
}

// dead returns the members that are proven dead.
func (p *prover) dead() []membership.Node {
	if p.tally == nil {
		return nil
	}
	return p.tally.Dead()
}

// next returns when the tally needs a tick; zero: never.
func (p *prover) next() time.Time {
	if p.tally == nil {
		return time.Time{}
	}
	return p.tally.Next()
}
