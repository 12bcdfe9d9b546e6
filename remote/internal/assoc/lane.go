package assoc

import (
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

type lanePhase uint8

const (
	laneIdle    lanePhase = iota // no connection, and none is needed
	laneDialing                  // connecting or shaking hands
	laneOpen                     // the peer has answered
	laneWaiting                  // for the next attempt
)

type lane struct {
	phase          lanePhase
	uid            uint64    // open: the incarnation at the other end
	since          time.Time // open: since then
	until          time.Time // dialing: give up; waiting: dial again if it is still needed; open: check whether it is used
	attempts       int
	failing        time.Time // attempts have failed since then; zero: they don't fail
	goodbyePending bool      // the goodbye on it hasn't been answered yet

	// Lanes of user messages, while open:
	pingAt time.Time // when to check for signs of life
	pinged uint64    // messages sent on it at the last ping
	asking bool      // that ping hasn't been answered yet
}

// IsOpen reports whether the peer has answered on a lane, and which incarnation of it.
func (a *Association) IsOpen(lane proto.LaneID) (uid uint64, open bool) {
	l := &a.lanes[lane]
	return l.uid, l.phase == laneOpen
}

// IsIdle reports whether a lane has no connection and needs none.
func (a *Association) IsIdle(lane proto.LaneID) bool { return a.lanes[lane].phase == laneIdle }

// Demand notes that there is something to send on a lane.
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
	if lane == proto.LaneLarge && a.peer.Can.LargeMax == 0 {
		a.withoutLarge(now)
		return
	}
	if lane != proto.LaneProbe {
		a.Used(now)
	}
	l.phase, l.uid, l.until = laneDialing, 0, now.Add(a.lim.Handshake)
	a.emit(Dial{Lane: lane})
}

// withoutLarge postpones the lane for large messages until it is known whether the peer takes
// any, and drops them if it doesn't.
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

// LaneUp notes that the handshake of a dialed lane is done, and who answered.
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
		a.Pong(now, uid, id) // a handshake is a sign of life; the next heartbeat may come too late to be one
		a.write(a.out.reopened(now, a.lim.Window))
	}
}

// LaneDown notes that a connection has ended or couldn't be opened. wanted says whether
// messages wait on the lane.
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

// LaneRefused notes that the other end has refused this node.
func (a *Association) LaneRefused(now time.Time, lane proto.LaneID, r proto.Refusal) {
	if lane == proto.LaneProbe {
		a.doubted = false // the address has answered
	}
	switch r.Code {
	case proto.RefusedGone:
		if a.isGone(r.UID) {
			a.coolDown(now, lane, actor.DropQuarantined) // it only answers our own verdict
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

// toIdle ends the connection of a lane. A gentle end waits until everything on it has
// been read. The shell then checks whether messages were queued on the lane meanwhile.
func (a *Association) toIdle(now time.Time, id proto.LaneID, gentle bool) {
	a.leftLane(now, id)
	if id != proto.LaneProbe {
		a.Used(now)
	}
	a.lanes[id] = lane{}
	a.emit(Close{Lane: id, Gentle: gentle})
}

// coolDown ends a connection to a node that must not or will not talk to this one, and
// leaves the address alone for Limits.CoolDown.
func (a *Association) coolDown(now time.Time, id proto.LaneID, reason actor.DropReason) {
	a.leftLane(now, id)
	a.emit(Close{Lane: id})
	a.emit(DropWaiting{Lane: id, Reason: reason})
	a.lanes[id] = lane{phase: laneWaiting, until: now.Add(a.lim.CoolDown)}
}

// lose ends a stream that looks open but delivers nothing: half of the connection is
// gone.
func (a *Association) lose(now time.Time, lane proto.LaneID, wanted bool) {
	a.emit(Lost{Lane: lane, UID: a.lanes[lane].uid})
	a.emit(Close{Lane: lane})
	a.LaneDown(now, lane, wanted)
}

// needed reports whether a lane has a reason to be open.
func (a *Association) needed(lane proto.LaneID, wanted bool) bool {
	switch lane {
	case proto.LaneProbe:
		return len(a.pendingInbounds) > 0 || a.suspect != 0 || a.doubted || a.silence.noted && a.silence.until.IsZero()
	case proto.LaneControl:
		return wanted || a.out.kept.len() > 0 || len(a.unsent) > 0 && a.peer.UID == 0
	}
	return wanted
}

// spread shortens a wait by up to half of it, so nodes that wait for the same peer don't
// all come back at the same moment. The random part of an [actor.Backoff] is too small for
// that, and would make the longest wait longer.
func (a *Association) spread(wait time.Duration) time.Duration {
	if a.rand == nil || wait < 2 {
		return wait
	}
	return wait - time.Duration(a.rand.Int64N(int64(wait/2)))
}

// The deadlines of a lane; see laneDeadlines.

// idleCheckAt is when to check whether an open lane is still used.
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

// answerAt is when a handshake has taken too long.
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

// redialAt is when the wait between two attempts is over.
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

// stuckAt is when an open control lane has brought no acknowledgement for too long.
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

// signOfLifeAt is when to check an open lane of user messages for signs of life.
func (a *Association) signOfLifeAt(lane proto.LaneID) time.Time {
	if l := &a.lanes[lane]; l.phase == laneOpen && lane.CarriesMessages() {
		return l.pingAt
	}
	return time.Time{}
}

// checkSignOfLife pings a lane on which messages were sent, and ends a connection on which the
// last ping wasn't answered.
func (a *Association) checkSignOfLife(now time.Time, lane proto.LaneID, s ShellState) {
	l := &a.lanes[lane]
	l.pingAt = now.Add(a.lim.Silence)
	if l.asking {
		a.lose(now, lane, s.Wanted[lane])
	} else if s.Sent[lane] != l.pinged {
		l.asking, l.pinged = true, s.Sent[lane]
		a.emit(Write{Lane: lane, Frame: proto.AppendNumber(nil, proto.KindPing, l.uid)})
	}
}

// deliverAt is when messages have waited too long for a connection.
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
