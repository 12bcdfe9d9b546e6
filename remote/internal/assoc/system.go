package assoc

import (
	"slices"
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
func (a *Association) Unacknowledged() int { return len(a.out.kept) + len(a.unsent) }

// IsHolding reports whether a system message waits for messages on other lanes.
func (a *Association) IsHolding() bool { return len(a.held) > 0 }

// Send sends a system message exactly once and in order, or ends the incarnation.
func (a *Association) Send(now time.Time, m proto.SystemFrame) {
	switch {
	case m.ToUID != 0 && a.isGone(m.ToUID):
		a.endIncarnation(now, m.ToUID, Replaced) // its watchers have to know
		return
	case a.peer.UID == 0 || m.ToUID != 0 && m.ToUID != a.peer.UID:
		a.keepUnsent(now, m)
		return
	}
	frame, ok := a.out.push(now, a.lim.Window, func(seq uint64) []byte {
		m.Seq = seq
		return proto.AppendSystem(nil, m)
	})
	if !ok {
		a.endIncarnation(now, a.peer.UID, Overflow)
		return
	}
	if a.lanes[proto.LaneControl].phase == laneOpen {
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
	if len(a.unsent) >= a.lim.Window.Count {
		a.endIncarnation(now, m.ToUID, Overflow)
		return
	}
	a.unsent = append(a.unsent, m)
	if a.peer.UID == 0 {
		a.Demand(now, proto.LaneControl)
		return
	}
	a.Named(now, m.ToUID)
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
	if !missing {
		a.out.ack(now, a.lim.Window, seq)
		return
	}
	again := a.out.nack(now, a.lim.Window, seq)
	if a.lanes[proto.LaneControl].phase == laneOpen { // otherwise the next connection begins with all unacknowledged messages
		a.write(again)
	}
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
	if len(a.out.kept) == 0 || a.lanes[proto.LaneControl].phase != laneOpen {
		return time.Time{}
	}
	return a.out.dueAt
}

func (a *Association) resend(now time.Time, _ ShellState) { a.write(a.out.due(now, a.lim.Window)) }

// giveUpAt is when the current incarnation has left messages unacknowledged for too long.
func (a *Association) giveUpAt() time.Time {
	if len(a.out.kept) == 0 {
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
		a.unsent = slices.DeleteFunc(a.unsent, func(m proto.SystemFrame) bool { return m.ToUID == uid })
		a.unsentAt = now
		a.endIncarnation(now, uid, GaveUp)
	}
}
