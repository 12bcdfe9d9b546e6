package assoc

import (
	"time"

	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// heldSystem is a system message that waits for messages on other lanes.
type heldSystem struct {
	msg   proto.SystemFrame
	since time.Time
}

// heldUntil returns when a message stops waiting: when nothing has arrived for Limits.HoldMax on the lanes that
// it still waits for.
func (a *Association) heldUntil(h *heldSystem) time.Time {
	last := h.since
	for _, lane := range a.reached.Missing(&h.msg) {
		if at := a.arrivedAt[lane]; at.After(last) {
			last = at
		}
	}
	return last.Add(a.lim.HoldMax)
}

// Arriving notes that data of the incarnation uid was read on a lane while a system message waits.
func (a *Association) Arriving(now time.Time, uid uint64, lane proto.LaneID) {
	if uid == a.peer.UID {
		a.arrivedAt[lane] = now
	}
}

// Unacknowledged returns how many system messages the peer hasn't acknowledged yet.
func (a *Association) Unacknowledged() int { return a.out.unacknowledged() + len(a.unsent) }

// Acknowledged returns how many system messages the current incarnation has acknowledged.
func (a *Association) Acknowledged() uint64 { return a.out.acked }

// HasDelayedStops reports whether a stop that had to wait for the window is unacknowledged. The end of this node
// ends all its watches in both directions, but doesn't replace a stop.
func (a *Association) HasDelayedStops() bool {
	return a.out.backlog.stops > 0 || a.out.delayedStop > a.out.acked
}

// IsHolding reports whether a system message waits for messages on other lanes.
func (a *Association) IsHolding() bool { return len(a.held) > 0 }

// Send sends a system message exactly once and in order, or ends the incarnation. An unwatch cancels a watch in the backlog instead.
func (a *Association) Send(now time.Time, m proto.SystemFrame) {
	switch {
	case m.ToUID != 0 && a.isGone(m.ToUID):
		if m.Kind == wire.SystemWatch {
			a.endIncarnation(now, m.ToUID, Replaced) // the watcher has to know
		}
		return
	case a.peer.UID == 0 || m.ToUID != 0 && m.ToUID != a.peer.UID:
		a.keepUnsent(now, m)
		return
	}
	frame := a.out.push(now, a.lim.Window, m)
	if a.lim.Window.overflows(a.out.backlog.bytes, now.Sub(a.out.movedAt)) {
		a.endIncarnation(now, a.peer.UID, Overflow)
		return
	}
	if frame != nil && a.lanes[proto.LaneControl].phase == laneOpen {
		a.emit(Write{Frame: frame})
	}
	a.Demand(now, proto.LaneControl)
	if m.Kind == wire.SystemWatch && a.lim.Heartbeat > 0 {
		a.startHeartbeat(now)
	}
}

// keepUnsent keeps a message until the address has said who is there.
func (a *Association) keepUnsent(now time.Time, m proto.SystemFrame) {
	if len(a.unsent) == 0 {
		a.unsentAt = now
	}
	if a.lim.Window.overflows(a.unsentBytes, now.Sub(a.unsentAt)) {
		a.endIncarnation(now, m.ToUID, Overflow)
		return
	}
	a.addUnsent(m)
	if a.peer.UID == 0 {
		a.Demand(now, proto.LaneControl)
		return
	}
	a.Named(now, m.ToUID)
}

func (a *Association) addUnsent(m proto.SystemFrame) {
	a.unsent = append(a.unsent, m)
	a.unsentBytes += estimatedSize(m)
}

// takeUnsent removes and returns the unsent messages for the incarnation uid, and those for any incarnation.
func (a *Association) takeUnsent(uid uint64) []proto.SystemFrame {
	all := a.unsent
	a.unsent, a.unsentBytes = nil, 0
	taken := all[:0]
	for _, m := range all {
		if m.ToUID == 0 || m.ToUID == uid {
			taken = append(taken, m)
		} else {
			a.addUnsent(m)
		}
	}
	return taken
}

// Receive handles a system message from the incarnation uid. at says how many messages
// have been read on the other lanes from it.
func (a *Association) Receive(now time.Time, conn, uid uint64, m proto.SystemFrame, at proto.Position) {
	if uid != a.peer.UID || m.ToUID != 0 && m.ToUID != a.self.UID {
		return
	}
	switch a.in.take(m.Seq) {
	case verdictDeliver:
		a.ackConn = conn
		a.held = append(a.held, heldSystem{msg: m, since: now})
		a.Progress(now, uid, at)
	case verdictDuplicate:
		a.ackConn = conn
	case verdictGap:
		a.emit(Reply{Conn: conn, Frame: proto.AppendNumber(nil, proto.KindNack, a.in.got)})
	}
}

// Progress delivers the system messages that no longer have to wait for other lanes. at
// says how many messages have been read on those.
func (a *Association) Progress(now time.Time, uid uint64, at proto.Position) {
	if uid != a.peer.UID {
		return
	}
	a.reached = at
	n := 0
	for n < len(a.held) && (at.Covers(&a.held[n].msg) || !now.Before(a.heldUntil(&a.held[n]))) {
		n++
	}
	a.deliverHeld(n)
}

// deliverHeld delivers the first n held messages.
func (a *Association) deliverHeld(n int) {
	for _, h := range a.held[:n] {
		a.emit(Deliver{From: a.peer, Message: h.msg})
	}
	a.held = a.held[n:]
	if len(a.held) == 0 {
		a.held = nil
	}
}

// Flush ends a batch of inputs: one acknowledgement covers all messages in it.
func (a *Association) Flush() {
	if a.ackConn != 0 {
		a.emit(Reply{Conn: a.ackConn, Frame: proto.AppendNumber(nil, proto.KindAck, a.in.got)})
		a.ackConn = 0
	}
}

// Acked handles an acknowledgement up to seq from the incarnation uid. missing says that
// the next messages haven't arrived.
func (a *Association) Acked(now time.Time, uid, seq uint64, missing bool) {
	if uid != a.peer.UID {
		return
	}
	var due [][]byte
	if missing {
		due = a.out.nack(now, a.lim.Window, seq)
	} else {
		due = a.out.ack(now, a.lim.Window, seq)
	}
	if a.lanes[proto.LaneControl].phase == laneOpen { // otherwise the next connection begins with the whole window
		a.write(due)
	}
	a.ordinaryGoodbyeDone(now)
}

func (a *Association) write(frames [][]byte) {
	for _, frame := range frames {
		a.emit(Write{Frame: frame})
	}
}

// The deadlines of system messages; see deadlines.

// releaseAt is when the first held message has waited long enough for other lanes.
func (a *Association) releaseAt() time.Time {
	if len(a.held) == 0 {
		return time.Time{}
	}
	return a.heldUntil(&a.held[0])
}

func (a *Association) release(now time.Time, _ ShellState) {
	a.Progress(now, a.peer.UID, a.reached)
}

// resendAt is when unacknowledged messages are sent again.
func (a *Association) resendAt() time.Time {
	if a.out.kept.len() == 0 || a.lanes[proto.LaneControl].phase != laneOpen {
		return time.Time{}
	}
	return a.out.dueAt
}

func (a *Association) resend(now time.Time, _ ShellState) { a.write(a.out.due(now, a.lim.Window)) }

// giveUpAt is when the current incarnation has left messages unacknowledged for too long.
func (a *Association) giveUpAt() time.Time {
	if a.out.kept.len() == 0 {
		return time.Time{}
	}
	return a.out.movedAt.Add(a.lim.GiveUp)
}

func (a *Association) giveUp(now time.Time, _ ShellState) { a.endIncarnation(now, a.peer.UID, GaveUp) }

// giveUpUnsentAt is when to give up an incarnation that never answered. If the cluster
// detects failures and the message names its incarnation, this node waits much longer,
// for the cluster's verdict.
func (a *Association) giveUpUnsentAt() time.Time {
	if len(a.unsent) == 0 {
		return time.Time{}
	}
	wait := a.lim.GiveUpUnknown
	if a.lim.Heartbeat == 0 && a.unsent[0].ToUID != 0 {
		wait = a.lim.GiveUp
	}
	return a.unsentAt.Add(wait)
}

func (a *Association) giveUpUnsent(now time.Time, _ ShellState) {
	for len(a.unsent) > 0 {
		uid := a.unsent[0].ToUID
		a.unsentAt = now
		a.endIncarnation(now, uid, GaveUp)
	}
}
