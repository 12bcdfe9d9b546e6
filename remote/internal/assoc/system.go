package assoc

import (
	"time"

	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// heldSystem is a received system message whose delivery waits for earlier user messages, which
// arrive on other connections.
type heldSystem struct {
	msg   proto.SystemFrame
	since time.Time
}

// heldUntil returns when h is delivered even though earlier user messages are still missing. That
// happens once no data has arrived on their lanes for Limits.HoldMax.
func (a *Association) heldUntil(h *heldSystem) time.Time {
	last := h.since
	for _, lane := range a.reached.Missing(&h.msg) {
		if at := a.arrivedAt[lane]; at.After(last) {
			last = at
		}
	}
	return last.Add(a.lim.HoldMax)
}

// Arriving records that data from the peer's incarnation uid was read on lane, one of the
// connections to the peer. A received system message may have to wait, up to a timeout, for user
// messages that the peer sent earlier on that lane. New data shows that those messages may still
// arrive, so it extends the timeout.
func (a *Association) Arriving(now time.Time, uid uint64, lane proto.LaneID) {
	if uid == a.peer.UID {
		a.arrivedAt[lane] = now
	}
}

// Unacknowledged returns how many system messages the peer hasn't acknowledged yet.
func (a *Association) Unacknowledged() int { return a.out.unacknowledged() + len(a.unsent) }

// Acknowledged returns how many system messages the current incarnation has acknowledged.
func (a *Association) Acknowledged() uint64 { return a.out.acked }

// HasDelayedStops reports whether a stop message that was queued behind a full send window is still
// unacknowledged. A shutdown has to wait for such messages: the peer cleans up all watches when
// this node is gone, but can't infer a lost request to stop an actor.
func (a *Association) HasDelayedStops() bool {
	return a.out.backlog.stops > 0 || a.out.delayedStop > a.out.acked
}

// IsHolding reports whether a received system message is waiting for earlier user messages to
// arrive.
func (a *Association) IsHolding() bool { return len(a.held) > 0 }

// Send sends the system message m. It arrives exactly once and in order, unless its incarnation is
// declared gone. If m is an unwatch whose watch is still queued, both are discarded.
func (a *Association) Send(now time.Time, m proto.SystemFrame) {
	switch {
	case m.ToUID != 0 && a.isGone(m.ToUID):
		if m.Kind == wire.SystemWatch {
			// Emits Ended again, so that the new watcher receives Terminated.
			a.endIncarnation(now, m.ToUID, Replaced)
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

// keepUnsent queues the system message m until a handshake has shown which incarnation is at the
// address.
func (a *Association) keepUnsent(now time.Time, m proto.SystemFrame) {
	if len(a.unsent) == 0 {
		a.unsentAt = now
	}
	if a.lim.Window.overflows(a.unsentBytes, now.Sub(a.unsentAt)) {
		a.endIncarnation(now, m.ToUID, Overflow)
		return
	}
	if a.lim.Heartbeat == 0 && m.ToUID != 0 && !a.unsentTo[m.ToUID] {
		a.emit(Unmet{UID: m.ToUID})
	}
	a.addUnsent(m)
	if a.peer.UID == 0 {
		a.Demand(now, proto.LaneControl)
		return
	}
	a.Named(now, m.ToUID)
}

func (a *Association) addUnsent(m proto.SystemFrame) {
	if a.unsentTo == nil {
		a.unsentTo = map[uint64]bool{}
	}
	a.unsentTo[m.ToUID] = true
	a.unsent = append(a.unsent, m)
	a.unsentBytes += estimatedSize(m)
}

// takeUnsent removes and returns the messages in a.unsent that are addressed to the incarnation
// uid, or to no particular incarnation.
func (a *Association) takeUnsent(uid uint64) []proto.SystemFrame {
	all := a.unsent
	a.unsent, a.unsentTo, a.unsentBytes = nil, nil, 0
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

// Receive handles the system message m, which has arrived from the incarnation uid on the inbound
// connection conn. at is the number of user messages read from that incarnation on each lane.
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

// Progress delivers, in order, the received system messages that no longer have to wait for earlier
// user messages. at is the number of user messages read from the incarnation uid on each lane.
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

// deliverHeld delivers the first n of the received system messages that are being held back.
func (a *Association) deliverHeld(n int) {
	for _, h := range a.held[:n] {
		a.emit(Deliver{From: a.peer, Message: h.msg})
	}
	a.held = a.held[n:]
	if len(a.held) == 0 {
		a.held = nil
	}
}

// Flush emits one acknowledgement for all system messages received since the last call. Call it
// after each batch of inputs.
func (a *Association) Flush() {
	if a.ackConn != 0 {
		a.emit(Reply{Conn: a.ackConn, Frame: proto.AppendNumber(nil, proto.KindAck, a.in.got)})
		a.ackConn = 0
	}
}

// Acked handles the incarnation uid's acknowledgement of all system messages up to the sequence
// number seq. missing is true if the peer has also reported a gap after seq, so that the later
// messages must be resent.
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
	// Without an open control connection there is nothing to do: the whole window is sent when the
	// next one opens.
	if a.lanes[proto.LaneControl].phase == laneOpen {
		a.write(due)
	}
	a.ordinaryGoodbyeDone(now)
}

func (a *Association) write(frames [][]byte) {
	for _, frame := range frames {
		a.emit(Write{Frame: frame})
	}
}

// The following pairs of functions are the entries for system messages in the deadlines table. A
// zero time means that the action isn't scheduled.

// releaseAt returns when the oldest held system message stops waiting for earlier user messages.
func (a *Association) releaseAt() time.Time {
	if len(a.held) == 0 {
		return time.Time{}
	}
	return a.heldUntil(&a.held[0])
}

func (a *Association) release(now time.Time, _ ShellState) {
	a.Progress(now, a.peer.UID, a.reached)
}

// resendAt returns when unacknowledged system messages are next resent.
func (a *Association) resendAt() time.Time {
	if a.out.kept.len() == 0 || a.lanes[proto.LaneControl].phase != laneOpen {
		return time.Time{}
	}
	return a.out.dueAt
}

func (a *Association) resend(now time.Time, _ ShellState) { a.write(a.out.due(now, a.lim.Window)) }

// giveUpAt returns when the current incarnation is declared gone for failing to acknowledge system
// messages.
func (a *Association) giveUpAt() time.Time {
	if a.out.kept.len() == 0 {
		return time.Time{}
	}
	return a.out.movedAt.Add(a.lim.GiveUp)
}

func (a *Association) giveUp(now time.Time, _ ShellState) { a.endIncarnation(now, a.peer.UID, GaveUp) }

// giveUpUnsentAt returns when to declare the peer gone if system messages are waiting for it and it
// still hasn't completed a handshake. It returns zero if no messages are waiting.
//
// The wait is normally the limit GiveUpUnknown. The much longer limit GiveUp applies if failure
// detection is left to the cluster and the oldest message is addressed to a specific incarnation.
// That gives the cluster time to decide whether the incarnation is dead.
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
