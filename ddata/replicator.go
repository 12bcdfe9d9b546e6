package ddata

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/ddata/internal/core"
)

// tickEvery is how often the protocol core checks its timeouts and retransmissions, unless it is
// idle.
const tickEvery = 100 * time.Millisecond

// replicator is the actor that exchanges messages with the replicators of other nodes. It keeps its
// state when it restarts.
type replicator struct {
	d        *Data
	topology topology
	subscriptions
	saver
	copyWatch
	bookkeeper bookkeeper
}

func newReplicator(d *Data, users storeUsers) *replicator {
	return &replicator{
		d: d, subscriptions: newSubscriptions(d), saver: saver{d: d}, copyWatch: copyWatch{d: d}, bookkeeper: bookkeeper{d: d, stored: users},
		topology: topology{cfg: d.cfg, self: d.self, expectsZones: len(d.cluster.Config().OtherZones) > 0, isAbsent: d.replicas.IsAbsent},
	}
}

var errInterrupted = errors.New("the replicator has restarted")

func (r *replicator) PreStart(ctx *actor.Context) error {
	r.saving, r.surveying, r.bookkeeper.writing = time.Time{}, false, false
	r.saved(ctx, nil, errInterrupted) // fail any store write that a restart interrupted
	r.d.run(byReplicator, func(*core.Core, time.Time) (nothing core.Output) {
		r.d.replicas.ForgetProbes()
		return nothing
	})
	r.d.cluster.Subscribe(ctx.Self())
	r.scheduleTick(ctx)
	return nil
}

func (r *replicator) PostStop(ctx *actor.Context) {
	if ctx.System().Stopping() {
		r.d.stop()
	}
}

func (r *replicator) Receive(ctx *actor.Context) {
	switch m := ctx.Message().(type) {
	case envelope:
		r.step(m)
	case tick:
		r.checkStore(ctx)
		r.survey(ctx)
		r.checkCopy(ctx)
		r.probe(ctx, func(c *core.Core, now time.Time) core.Output { return c.Tick(now) })
		r.bookkeeper.update(ctx)
		r.scheduleTick(ctx)
	case resumeTicks:
		ctx.AfterKey(tick{}, tickEvery, tick{})
	case flushDeltas:
		r.d.run(byReplicator, func(*core.Core, time.Time) (nothing core.Output) { return nothing })
	case cluster.Change:
		r.topology.view = m.View
		r.probe(ctx, r.setMembers)
		r.bookkeeper.update(ctx)
	case save:
		r.save(ctx, m.batch)
	case changed:
		for _, key := range m.keys {
			r.notify(ctx, key)
		}
	case subscribe:
		r.subscribe(ctx, m)
	case resendDue:
		r.resend(ctx)
	case unsubscribe:
		r.unsubscribe(ctx, m.who, m.key)
	case actor.Terminated:
		r.unsubscribeAll(ctx, m.Ref)
	case problem:
		ctx.Log().Error().Err(m.err).Str("data", r.d.cfg.name()).Msg("a change can't be merged, sent or stored")
	case core.Large:
		ctx.Log().Warn().Str("data", r.d.cfg.name()).Int("bytes", m.Bytes).Msg(m.String())
	default:
		ctx.Unhandled()
	}
}

// scheduleTick sets the timer for the next tick. An idle replicator skips the ticks before the next
// round of gossip, because waking the process costs more than the gossip does. [Data.run] ends that
// pause when work arrives.
func (r *replicator) scheduleTick(ctx *actor.Context) {
	d, wait := r.d, tickEvery
	d.mu.Lock()
	d.ticksPaused = d.isIdle() && r.copyWatch.done && r.saving.IsZero()
	if d.ticksPaused {
		wait = max(wait, d.core.NextGossip().Sub(ctx.Now()))
	}
	d.mu.Unlock()
	ctx.AfterKey(tick{}, wait, tick{})
}

// step passes the messages of another node's replicator to the protocol core. It first records that
// the sender replicates the data, so that the core treats the sender as a replica.
func (r *replicator) step(m envelope) {
	r.d.run(byReplicator, func(c *core.Core, now time.Time) (out core.Output) {
		r.d.replicas.Heard(now, m.From, m.Msgs, &out)
		if !r.d.replicas.TakeChange() && len(out.Sends) == 0 {
			return c.Step(now, m.From, m.Msgs...)
		}
		out.Add(r.setReplicas(c, now))
		out.Add(c.Step(now, m.From, m.Msgs...))
		return out
	})
}

// setMembers tells the protocol core which nodes replicate the data. The caller must hold Data.mu.
func (r *replicator) setMembers(c *core.Core, now time.Time) core.Output {
	all := r.topology.members()
	r.d.replicas.SetCandidates(now, r.topology.candidates(all))
	r.d.replicas.Describe(&all)
	return c.SetMembers(now, all)
}

// setReplicas updates the protocol core when this node has learnt whether a member runs a
// replicator, or which features and settings that replicator has. It is for use while the
// membership view is unchanged. The caller must hold Data.mu.
func (r *replicator) setReplicas(c *core.Core, now time.Time) (out core.Output) {
	var known core.Members
	r.d.replicas.Describe(&known)
	if c.SetGreetings(now, known, &out) {
		return out
	}
	return r.setMembers(c, now)
}

// probe calls f with the protocol core. It then sends an Identify request to each member that is
// due for a probe, to find out whether that member runs a replicator.
func (r *replicator) probe(ctx *actor.Context, f func(c *core.Core, now time.Time) core.Output) {
	var due []membership.Node
	r.d.run(byReplicator, func(c *core.Core, now time.Time) core.Output {
		out := f(c, now)
		due = r.d.replicas.Due(now, &out)
		return out
	})
	for _, n := range due {
		actor.AskAsThen(ctx, r.d.sender.replicatorAt(n), any(actor.Identify{}), func(_ actor.ActorIdentity, err error) {
			r.probed(ctx, n, probeResult(err))
		})
	}
}

func (r *replicator) probed(ctx *actor.Context, n membership.Node, result core.Probe) {
	absent := false
	r.d.run(byReplicator, func(c *core.Core, now time.Time) (out core.Output) {
		r.d.replicas.Probed(now, n, result, &out)
		if r.d.replicas.TakeChange() {
			absent = r.d.replicas.IsAbsent(n)
			out.Add(r.setReplicas(c, now))
		}
		return out
	})
	if absent {
		ctx.Log().Info().Str("data", r.d.cfg.name()).Str("member", n.Addr).Msg("a member doesn't run this distributed data, and doesn't count for it")
	}
}

// probeResult converts the error of an Identify request to a probe result. A member counts as not
// running the replicator only if it replied that the actor doesn't exist. A timeout must not have
// that effect, because a partition would then shrink the quorum.
func probeResult(err error) core.Probe {
	_, remote := errors.AsType[*actor.RemoteError](err)
	letter, dropped := errors.AsType[*actor.DeadLetterError](err)
	switch {
	case err == nil:
		return core.Running
	case remote && dropped && letter.Reason == actor.DropStopped:
		return core.NotRunning
	}
	return core.NoAnswer
}
