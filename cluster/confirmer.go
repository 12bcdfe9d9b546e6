package cluster

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/clustered/confirmation"
	"github.com/troupe-go/troupe/internal/clustered/pause"
	"github.com/troupe-go/troupe/internal/gossip"
)

// confirmer has the other members confirm that this node still belongs to the cluster. It runs
// within the turns of the heartbeat actor, and has two users. The [pause.Guard] holds entities and
// singletons until there is a confirmation after a pause, and the [confirmation.Queue] holds the
// acknowledgements of gateways.
//
// A confirmation is the answer to an ordinary heartbeat. The confirmer sends extra heartbeats so
// that nobody waits for the regular ones, and to reach the members that this node doesn't monitor.
type confirmer struct {
	c        *Cluster
	state    *confirmerState
	guard    *pause.Guard
	requests *confirmation.Queue

	askedAt    uptime // when the last heartbeats for requests were sent
	isAsking   bool   // whether those heartbeats still lack a quorum
	isTimerSet bool   // whether a confirmTimer is pending
	heldSince  uptime // when entities and singletons began to wait, or 0 if they may work
}

type (
	// confirmRequested tells the heartbeat actor that the confirmation.Queue has a request.
	confirmRequested struct{}
	// confirmTimer tells the heartbeat actor that it may send heartbeats for requests again.
	confirmTimer struct{}
)

// confirmEvery is the shortest time between two rounds of heartbeats for requests. It is multiplied
// for every further gossip.MonitoredBy peers, so that a node's traffic doesn't grow with the cluster.
const confirmEvery = 5 * time.Millisecond

// reportHoldAfter is how long entities and singletons wait before the log and Cluster.Ready report
// it. Most waits end after one round trip.
const reportHoldAfter = time.Second

func newConfirmer(c *Cluster, heartbeats actor.PID) *confirmer {
	h, strategy := c.cfg.Heartbeat, c.cfg.downing()
	limits := pauseLimits{
		tick: min(h.Every, h.ReapEvery), deadAfter: c.contacts.deadAfter,
		// No removal margin is shorter than the lag of the default strategy. With downing.Off, a margin
		// may be, but then the node isn't removed before it is unreachable.
		harmless: min(Config{Heartbeat: h, Membership: c.cfg.Membership}.OutOfStep(), h.Every+h.AcceptablePause),
	}
	f := &confirmer{c: c, state: newConfirmerState(limits, quorumOf(strategy)), guard: access.System(c.sys).Pauses, requests: confirmation.Of(c.sys)}
	f.requests.OnRequest(func() { heartbeats.Tell(confirmRequested{}) })
	c.ended.Notify(f.requests.End)
	return f
}

// receive must be called first in each turn of the heartbeat actor, and [confirmer.update] last. It
// returns true if the message needs no further handling by that actor.
func (f *confirmer) receive(ctx *actor.Context, now time.Time) (taken bool) {
	if paused := f.state.advance(now); paused > 0 {
		ctx.Log().Info().Stringer("for", paused.Round(time.Millisecond)).
			Msg("this process was paused, or its clock was set forward; it asks the other members whether it has been replaced")
		f.send(f.state.peers)
	}
	switch m := ctx.Message().(type) {
	case viewChanged:
		f.state.setView(m.view)
	case confirmRequested:
		return true
	case confirmTimer:
		f.isTimerSet = false
		return true
	case heartbeatAck:
		if m.Seq >= firstConfirmSeq && m.Seq < firstProofSeq {
			f.state.heard(m.From, uptime(m.Seq-firstConfirmSeq))
			return true
		}
	}
	return false
}

// heard records that n has answered a regular heartbeat that was sent at the given time.
func (f *confirmer) heard(n membership.Node, sent time.Time) {
	f.state.heard(n, f.state.uptimeAt(sent))
}

// repeat is called for each round of regular heartbeats, whose receivers are given in monitored. If
// answers are missing, it sends a heartbeat to the other peers too.
func (f *confirmer) repeat(monitored []membership.Node) {
	if f.isAsking || f.state.hasDoubts() {
		f.send(slices.DeleteFunc(slices.Clone(f.state.peers), func(n membership.Node) bool { return slices.Contains(monitored, n) }))
	}
}

func (f *confirmer) send(to []membership.Node) {
	for _, n := range to {
		f.c.refTo(n, heartbeatPath).Tell(heartbeat{f.c.self, firstConfirmSeq + uint64(f.state.now)})
	}
}

// update moves the guard's deadline, and serves the requests.
func (f *confirmer) update(ctx *actor.Context, heartbeats *heartbeatState) {
	s := f.state
	// A downed node lets the deadline pass. The rest of its side is Down too, so it might otherwise
	// take itself for the last member. A node that hasn't joined yet has no deadline.
	if status := s.view.SelfMember().Status; status == membership.Down || status == membership.Removed {
		return
	}
	if heartbeats.grace > pausedFrom {
		s.noteDelay()
	}
	workTime := s.workTime(heartbeats.active())
	switch {
	case len(s.peers) == 0:
		f.guard.ClearDeadline()
	case workTime == 0:
		f.guard.SetDeadline(time.Unix(0, 0)) // stays in the past if the wall clock is set back
	default:
		f.guard.SetDeadline(s.clock.Add(workTime))
	}
	f.reportHold(ctx, workTime == 0)
	f.requests.SetHasPeers(len(s.peers) > 0)
	f.serveRequests(ctx)
}

// reportHold logs the start and the end of a long wait, and makes the node unready in between.
func (f *confirmer) reportHold(ctx *actor.Context, isHeld bool) {
	switch {
	case !isHeld:
		f.heldSince = 0
		if f.c.isHeld.Swap(false) {
			ctx.Log().Info().Msg("this node hasn't been replaced; its entities and singletons continue")
		}
	case f.heldSince == 0:
		f.heldSince = f.state.now
	case f.state.now-f.heldSince >= uptime(reportHoldAfter) && !f.c.isHeld.Swap(true):
		ctx.Log().Warn().Msg(heldText)
	}
}

// serveRequests confirms the requests whose heartbeats a quorum has answered, and then sends
// heartbeats for those that have arrived meanwhile.
func (f *confirmer) serveRequests(ctx *actor.Context) {
	s := f.state
	if f.isAsking && s.hasQuorumSince(f.askedAt) {
		f.isAsking = false
		f.requests.Confirm()
	}
	if f.isAsking || f.isTimerSet || !f.requests.IsWaiting() {
		return
	}
	every := confirmEvery * time.Duration((len(s.peers)+gossip.MonitoredBy-1)/gossip.MonitoredBy)
	if wait := every - time.Duration(s.now-f.askedAt); wait > 0 {
		f.isTimerSet = true
		ctx.After(wait, confirmTimer{})
		return
	}
	f.requests.Ask()
	f.askedAt, f.isAsking = s.now, true
	f.send(s.peers)
}
