package cluster

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/internal/removal"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/ended"
	"github.com/troupe-go/troupe/internal/gossip"
	"github.com/troupe-go/troupe/internal/stopping/transit"
)

// remover drives a [removal.Guard], which delays the removal of downed members that may still be
// running. It is used only within the turns of the cluster daemon.
type remover struct {
	c     *Cluster
	guard *removal.Guard // delays the removal of downed members; nil with downing.Off
	// step passes an input to the membership core.
	step func(*actor.Context, gossip.Input)
}

// reportsWithin is how long the leader waits for the members to report their last contact with a
// downed member, before it asks again. It is shorter than the default removal margin, so a member
// that stops being active before it answers can't delay a failover.
const reportsWithin = time.Second

func newRemover(c *Cluster, step func(*actor.Context, gossip.Input), converged func() bool) remover {
	r := remover{c: c, step: step}
	lag := c.cfg.lag()
	if lag.off {
		return r
	}
	r.guard = removal.New(removal.Settings{
		Self: c.self, Pause: c.cfg.Heartbeat.AcceptablePause, Timing: c.cfg.downing().Timing(), Strategy: c.cfg.downing(),
		Skew: lag.sum(), Margin: lag.defaultMargin(), AnswerWithin: reportsWithin, LastHeartbeat: c.contacts.lastHeartbeat,
		HasEnded: ended.Of(c.sys).Has, Converged: converged,
	})
	return r
}

// apply passes an input to the [removal.Guard], sends the resulting messages, and tells the
// membership core which downed members must not be removed yet. It does nothing if automatic
// downing is off.
func (r remover) apply(ctx *actor.Context, in removal.Input) {
	if r.guard == nil {
		return
	}
	for _, e := range r.guard.Step(ctx.Now(), in) {
		switch e := e.(type) {
		case removal.Send:
			r.c.refTo(e.To, daemonPath).Tell(e.Message)
		case removal.Retain:
			r.step(ctx, gossip.Retain{Nodes: e.Nodes})
		case removal.Abandoned:
			ctx.Log().Warn().Msg("this node was cut off while it was exiting; it stops now, because the other members are about to take over its work")
			r.step(ctx, gossip.DownNodes{Nodes: []membership.Node{r.c.self}})
		case removal.Delayed:
			ctx.Log().Warn().Stringer("node", e.Node).Stringer("for", e.Until.Sub(ctx.Now()).Round(time.Millisecond)).
				Msg("a downed member was heard recently and may still be running; its removal and failover wait until it has stopped")
		}
	}
}

// next returns when the next [removal.Tick] is due, or the zero time if none is needed.
func (r remover) next() time.Time {
	if r.guard == nil {
		return time.Time{}
	}
	return r.guard.Next()
}

// announceStop announces that this node has been downed and is stopping. The recipients are the
// members monitored by this node. The returned latch opens when the reachable ones among them have
// read this node's last messages.
func (r remover) announceStop(v membership.View) *actor.Latch {
	var reachable []string
	for _, n := range gossip.HeartbeatTargets(v, r.c.cfg.Heartbeat.MonitoredBy) {
		if r.guard != nil {
			r.c.refTo(n, daemonPath).Tell(removal.Report{From: r.c.self, Subject: r.c.self, Stopping: true})
		}
		if v.Reachability().Status(v.Self, n) == membership.Reachable {
			reachable = append(reachable, n.Addr)
		}
	}
	return transit.ControlReceipt(r.c.sys, reachable)
}
