package cluster

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
)

// heartbeatActor sends and answers heartbeats, and reports silent nodes to the daemon. It
// is separate from the daemon so that a busy daemon doesn't look dead.
type heartbeatActor struct {
	c      *Cluster
	daemon actor.PID
	state  *heartbeatState
	cfg    Heartbeat
	seq    uint64
	beats  bool
	late   time.Time // when late heartbeats were last logged
}

type (
	// viewChanged gives the heartbeat actor the current view.
	viewChanged struct{ view membership.View }
	beatDue     struct{}
	reapDue     struct{}
)

// lateEvery bounds how often late heartbeats are logged.
const lateEvery = time.Minute

// Receive implements actor.Actor.
func (h *heartbeatActor) Receive(ctx *actor.Context) {
	if h.c.last.Load() != nil {
		return // the node has ended
	}
	now := ctx.Now()
	switch m := ctx.Message().(type) {
	case heartbeat:
		h.logReceived(ctx, "heartbeat received", m.From, m.Seq)
		if h.state.answers(m.From) {
			h.c.refTo(m.From, heartbeatPath).Tell(heartbeatAck{h.c.self, m.Seq})
		}
	case heartbeatAck:
		h.logReceived(ctx, "heartbeat answered", m.From, m.Seq)
		if m.Seq <= h.seq { // else it answers a heartbeat of this actor's predecessor
			h.heard(ctx, m.From, m.Seq)
			h.c.contacts.answered(m.From, m.Seq)
		}
	case viewChanged:
		h.viewChanged(ctx, m.view)
	case beatDue:
		for _, n := range h.state.silent(now) {
			h.c.remote.CheckConnection(n.Addr, n.UID)
		}
		h.beat(h.state.beat(now))
	case reapDue:
		if o := h.state.reap(now); len(o.Unreachable)+len(o.Reachable) > 0 {
			h.daemon.Tell(o)
		}
		suspicions := h.state.suspicions(now)
		h.c.counters.suspicions.Store(&suspicions)
	default:
		ctx.Unhandled()
	}
}

// viewChanged sends heartbeats to new targets at once: the sooner they answer, the sooner
// their usual interval is known.
func (h *heartbeatActor) viewChanged(ctx *actor.Context, v membership.View) {
	before := h.state.active()
	h.state.setView(ctx.Now(), v)
	h.c.contacts.keep(h.state.active())
	var fresh []membership.Node
	for _, n := range h.state.active() {
		if !slices.Contains(before, n) {
			fresh = append(fresh, n)
		}
	}
	h.beat(fresh)
	if !h.beats && v.SelfMember().Status != membership.Removed {
		h.beats = true
		ctx.EveryKey(beatDue{}, h.cfg.Every, beatDue{})
		ctx.EveryKey(reapDue{}, h.cfg.ReapEvery, reapDue{})
	}
}

func (h *heartbeatActor) beat(to []membership.Node) {
	if len(to) == 0 {
		return
	}
	h.seq++
	h.c.contacts.sent(h.seq)
	for _, n := range to {
		h.c.refTo(n, heartbeatPath).Tell(heartbeat{h.c.self, h.seq})
	}
}

func (h *heartbeatActor) heard(ctx *actor.Context, n membership.Node, seq uint64) {
	interval := h.state.heard(ctx.Now(), n, seq)
	if h.state.fd.Late(interval) && ctx.Now().Sub(h.late) >= lateEvery {
		h.late = ctx.Now()
		ctx.Log().Warn().Stringer("node", n).Stringer("after", interval).
			Msg("a heartbeat came late: one of the two nodes, or the network between them, is overloaded or was paused")
	}
}

// logReceived logs a message of another node, if Config.LogHeartbeats is set.
func (h *heartbeatActor) logReceived(ctx *actor.Context, text string, from membership.Node, seq uint64) {
	if h.c.cfg.LogHeartbeats {
		ctx.Log().Info().Stringer("from", from).Uint64("seq", seq).Msg(text)
	}
}
