package assoc

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

type lanePhase uint8

const (
	laneIdle    lanePhase = iota // the lane has no connection, and needs none
	laneDialing                  // the dial or the handshake is in progress
	laneOpen                     // the handshake is complete, and messages can be sent
	laneWaiting                  // the lane is backing off before the next dial
)

// lane is the state of one outbound connection to the peer, including its redial backoff.
type lane struct {
	phase lanePhase
	uid   uint64    // incarnation at the other end, while the connection is open
	since time.Time // when the current connection was opened
	// until is the deadline of the current phase: the handshake timeout while dialing, the next
	// dial while waiting, and the next idle check while open.
	until    time.Time
	attempts int
	failing  time.Time // start of the current series of connection failures, or zero
	// goodbyePending is set while the peer has yet to acknowledge, on this lane, the goodbye frame
	// that announces this node's shutdown.
	goodbyePending bool

	// pingAt is when to send the next ping, or to treat the connection as dead if the previous ping
	// is unanswered. This field and the next two only apply to open lanes for user messages.
	pingAt       time.Time
	pinged       uint64 // the lane's message count when the last ping was sent
	awaitingPong bool   // set while the lane's last ping is unanswered
}

// IsOpen reports whether lane has a connection with a completed handshake, and returns the
// incarnation at its other end.
func (a *Association) IsOpen(lane proto.LaneID) (uid uint64, open bool) {
	l := &a.lanes[lane]
	return l.uid, l.phase == laneOpen
}

// IsIdle reports whether a lane has no connection and needs none.
func (a *Association) IsIdle(lane proto.LaneID) bool { return a.lanes[lane].phase == laneIdle }

// Demand tells the association that lane has something to send. An idle lane starts to dial.
func (a *Association) Demand(now time.Time, lane proto.LaneID) {
	if a.lanes[lane].phase == laneIdle {
		a.dial(now, lane)
	}
}

// Redial replaces the connection of an open lane.
func (a *Association) Redial(now time.Time, lane proto.LaneID) {
	if a.lanes[lane].phase != laneOpen {
		return
	}
	a.emit(Close{Lane: lane})
	a.dial(now, lane)
}

func (a *Association) dial(now time.Time, lane proto.LaneID) {
	l := &a.lanes[lane]
	if lane == proto.LaneLarge && a.peer.Capabilities.LargeMax == 0 {
		a.withoutLarge(now)
		return
	}
	if lane != proto.LaneProbe {
		a.Used(now)
	}
	l.phase, l.uid, l.until = laneDialing, 0, now.Add(a.lim.Handshake)
	a.emit(Dial{Lane: lane})
}

// withoutLarge handles large messages that are queued for a peer that isn't known to accept them.
// If a handshake has already shown that the peer doesn't accept them, it drops the messages. If
// there has been no handshake yet, it opens the control connection to perform one, and postpones
// dialing the separate connection for large messages.
func (a *Association) withoutLarge(now time.Time) {
	if a.peer.UID != 0 {
		a.coolDown(now, proto.LaneLarge, actor.DropTooLarge)
		return
	}
	l := &a.lanes[proto.LaneLarge]
	if l.failing.IsZero() {
		l.failing = now
	}
	l.phase, l.until = laneWaiting, now.Add(a.lim.Redial.Max)
	a.Demand(now, proto.LaneControl)
}

// LaneUp tells the association that the outbound connection of lane has completed its handshake
// with the incarnation peer.
func (a *Association) LaneUp(now time.Time, lane proto.LaneID, peer proto.Identity) {
	l := &a.lanes[lane]
	if l.phase != laneDialing {
		a.emit(Close{Lane: lane})
		return
	}
	a.Used(now)
	if a.isGone(peer.UID) {
		a.coolDown(now, lane, actor.DropQuarantined)
		a.settle(now, peer.UID)
		return
	}
	a.learn(now, peer)
	a.settle(now, peer.UID)
	a.opened(now, lane, peer.UID)
}

func (a *Association) opened(now time.Time, id proto.LaneID, uid uint64) {
	l := &a.lanes[id]
	again := !l.failing.IsZero()
	*l = lane{phase: laneOpen, uid: uid, since: now, until: now.Add(a.lim.Idle), pingAt: now.Add(a.lim.Silence), goodbyePending: l.goodbyePending}
	if id == proto.LaneProbe {
		a.toIdle(now, id, false)
		a.answeredOnNewConn(now)
		return
	}
	a.emit(Open{Lane: id, UID: uid, Again: again})
	if id == proto.LaneControl {
		a.Pong(now, uid, id) // count the handshake as a heartbeat; the next pong may arrive too late
		a.write(a.out.reopened(now, a.lim.Window))
	}
}

// LaneDown tells the association that the connection of lane has closed, or couldn't be opened.
// wanted is true if messages are queued on the lane. A lane that is still needed is redialed after
// a backoff.
func (a *Association) LaneDown(now time.Time, lane proto.LaneID, wanted bool) {
	l := &a.lanes[lane]
	if l.phase == laneIdle || l.phase == laneWaiting {
		return
	}
	a.leftLane(now, lane)
	if l.phase == laneOpen && !a.needed(lane, wanted) {
		a.toIdle(now, lane, false)
		return
	}
	if l.failing.IsZero() {
		l.failing = now
	}
	wait := a.lim.Redial.Delay(l.attempts, nil)
	l.attempts++
	l.phase, l.uid, l.until = laneWaiting, 0, now.Add(a.spread(wait))
}

// LaneRefused tells the association that the peer has sent the refusal r on the connection of lane.
func (a *Association) LaneRefused(now time.Time, lane proto.LaneID, r proto.Refusal) {
	if lane == proto.LaneProbe {
		a.probingIdle = false // the address has answered
	}
	switch r.Code {
	case proto.RefusedGone:
		if a.isGone(r.UID) {
			// The peer only echoes this node's decision to declare it dead.
			a.coolDown(now, lane, actor.DropQuarantined)
			return
		}
		a.emit(DeclaredDead{UID: r.UID, Text: r.Text})
		if a.peer.UID == 0 || a.peer.UID == r.UID {
			a.endIncarnation(now, r.UID, Refused)
		}
		a.coolDown(now, lane, actor.DropRefused)
	case proto.RefusedVersion, proto.RefusedAddress, proto.RefusedCluster, proto.RefusedSelf, proto.RefusedSecret, proto.RefusedName:
		a.emit(Incompatible{Text: r.Text})
		a.coolDown(now, lane, actor.DropRefused)
	default:
		a.LaneDown(now, lane, true)
	}
}

// toIdle closes the connection of the lane id, and makes the lane idle. If gentle is set, the
// connection closes only after the peer has read everything. Package remote calls Demand again if a
// message was queued in the meantime.
func (a *Association) toIdle(now time.Time, id proto.LaneID, gentle bool) {
	a.leftLane(now, id)
	if id != proto.LaneProbe {
		a.Used(now)
	}
	a.lanes[id] = lane{}
	a.emit(Close{Lane: id, Gentle: gentle})
}

// coolDown handles a peer that refuses the lane id, or that is quarantined. It closes the
// connection, drops the queued messages, and waits Limits.CoolDown before the lane may dial again.
func (a *Association) coolDown(now time.Time, id proto.LaneID, reason actor.DropReason) {
	a.leftLane(now, id)
	a.emit(Close{Lane: id})
	a.emit(DropWaiting{Lane: id, Reason: reason})
	a.lanes[id] = lane{phase: laneWaiting, until: now.Add(a.lim.CoolDown)}
}

// lose closes a half-open connection, which looks open but delivers nothing, and reports it as
// lost. wanted is true if messages are queued on lane.
func (a *Association) lose(now time.Time, lane proto.LaneID, wanted bool) {
	a.emit(Lost{Lane: lane, UID: a.lanes[lane].uid})
	a.emit(Close{Lane: lane})
	a.LaneDown(now, lane, wanted)
}

// needed reports whether lane needs a connection. wanted is true if messages are in the lane's send
// queue.
func (a *Association) needed(lane proto.LaneID, wanted bool) bool {
	switch lane {
	case proto.LaneProbe:
		return len(a.pendingInbounds) > 0 || a.unconfirmedUID != 0 || a.probingIdle || a.silence.noted && a.silence.until.IsZero()
	case proto.LaneControl:
		return wanted || a.out.kept.len() > 0 || len(a.unsent) > 0 && a.peer.UID == 0
	}
	return wanted
}

// spread shortens wait by a random amount of up to half, so that nodes don't all redial the same
// peer at once. The jitter of an [actor.Backoff] is too small for that, and would exceed the
// maximum wait.
func (a *Association) spread(wait time.Duration) time.Duration {
	if a.rand == nil || wait < 2 {
		return wait
	}
	return wait - time.Duration(a.rand.Int64N(int64(wait/2)))
}

// The following pairs of functions are the entries of laneDeadlines. A zero time means that the
// action isn't scheduled.

// idleCheckAt returns when to check whether the open connection of lane is still in use.
func (a *Association) idleCheckAt(lane proto.LaneID) time.Time {
	if l := &a.lanes[lane]; l.phase == laneOpen && (lane != proto.LaneControl || a.out.kept.len() == 0) {
		return l.until
	}
	return time.Time{}
}

func (a *Association) checkIdle(now time.Time, lane proto.LaneID, s ShellState) {
	a.lanes[lane].until = now.Add(a.lim.Idle)
	if s.Unused[lane] {
		a.toIdle(now, lane, true)
	}
}

// answerAt returns when the dial and handshake of lane time out.
func (a *Association) answerAt(lane proto.LaneID) time.Time {
	if l := &a.lanes[lane]; l.phase == laneDialing {
		return l.until
	}
	return time.Time{}
}

func (a *Association) giveUpDialing(now time.Time, lane proto.LaneID, s ShellState) {
	a.emit(Close{Lane: lane, Unanswered: true})
	a.LaneDown(now, lane, s.Wanted[lane])
}

// redialAt returns when the backoff of lane expires, so that it may dial again.
func (a *Association) redialAt(lane proto.LaneID) time.Time {
	if l := &a.lanes[lane]; l.phase == laneWaiting {
		return l.until
	}
	return time.Time{}
}

func (a *Association) redial(now time.Time, lane proto.LaneID, s ShellState) {
	if a.needed(lane, s.Wanted[lane]) {
		a.dial(now, lane)
	} else {
		a.toIdle(now, lane, false)
	}
}

// stuckAt returns when the open control connection counts as broken, because no system message has
// been acknowledged for Limits.Stuck.
func (a *Association) stuckAt(lane proto.LaneID) time.Time {
	l := &a.lanes[lane]
	if lane != proto.LaneControl || l.phase != laneOpen || a.out.kept.len() == 0 {
		return time.Time{}
	}
	from := a.out.movedAt
	if l.since.After(from) {
		from = l.since
	}
	return from.Add(a.lim.Stuck)
}

func (a *Association) endStuck(now time.Time, lane proto.LaneID, _ ShellState) {
	a.lose(now, lane, true)
}

// signOfLifeAt returns when an open connection for user messages is next checked with a ping.
func (a *Association) signOfLifeAt(lane proto.LaneID) time.Time {
	if l := &a.lanes[lane]; l.phase == laneOpen && lane.CarriesMessages() {
		return l.pingAt
	}
	return time.Time{}
}

// checkSignOfLife closes the connection of lane if its previous ping is unanswered. Otherwise it
// sends a new ping, provided that messages have been sent since the previous one.
func (a *Association) checkSignOfLife(now time.Time, lane proto.LaneID, s ShellState) {
	l := &a.lanes[lane]
	l.pingAt = now.Add(a.lim.Silence)
	if l.awaitingPong {
		a.lose(now, lane, s.Wanted[lane])
	} else if s.Sent[lane] != l.pinged {
		l.awaitingPong, l.pinged = true, s.Sent[lane]
		a.emit(Write{Lane: lane, Frame: proto.AppendNumber(nil, proto.KindPing, l.uid)})
	}
}

// deliverAt returns when the messages queued on lane are dropped because no connection could be
// opened for Limits.DeliverBy. It returns zero unless attempts to connect are failing.
func (a *Association) deliverAt(lane proto.LaneID) time.Time {
	if l := &a.lanes[lane]; !l.failing.IsZero() && (l.phase == laneDialing || l.phase == laneWaiting) {
		return l.failing.Add(a.lim.DeliverBy)
	}
	return time.Time{}
}

func (a *Association) dropOverdue(now time.Time, lane proto.LaneID, _ ShellState) {
	l := &a.lanes[lane]
	l.failing = now
	a.emit(DropWaiting{Lane: lane, Reason: actor.DropUnreachable})
	if lane == proto.LaneProbe {
		a.probeFailed(now)
	}
	if l.phase == laneWaiting && !a.needed(lane, false) {
		a.toIdle(now, lane, false)
	}
}
