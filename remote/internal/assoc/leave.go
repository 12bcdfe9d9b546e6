package assoc

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// leaveStep is the current step of the shutdown handshake, in which this node sends goodbye frames
// to the peer.
type leaveStep uint8

const (
	leaveNot leaveStep = iota
	// leaveOrdinary means that this stopping node waits for the peer to acknowledge its goodbye
	// frames on the connections for user messages.
	leaveOrdinary
	leaveControl // awaiting the goodbye acknowledgement on the control lane
	leaveDone
)

// Leave starts to notify the peer that this node is shutting down. It first sends a goodbye frame
// on each lane for user messages, whose acknowledgement proves that all earlier messages have
// arrived. The goodbye on the control lane is sent last, because it makes the peer treat this
// incarnation as gone. [Left] reports the completion.
func (a *Association) Leave(now time.Time, s ShellState) {
	if a.leaving != leaveNot {
		return
	}
	a.leaving = leaveOrdinary
	for k := range a.lanes {
		lane := proto.LaneID(k)
		if lane.CarriesMessages() && (a.lanes[k].phase == laneOpen || s.Wanted[k]) {
			a.lanes[k].goodbyePending = true
			a.emit(Write{Lane: lane, Frame: proto.AppendBare(nil, proto.KindGoodbye)})
		}
	}
	a.ordinaryGoodbyeDone(now)
}

// ordinaryGoodbyeDone sends the final goodbye frame on the control lane, provided that the peer has
// acknowledged the goodbyes on all other lanes, and all delayed stop messages. It doesn't wait for
// other queued system messages.
func (a *Association) ordinaryGoodbyeDone(now time.Time) {
	goodbyePending := func(l lane) bool { return l.goodbyePending }
	if a.leaving == leaveOrdinary && !slices.ContainsFunc(a.lanes, goodbyePending) && !a.HasDelayedStops() {
		a.leaveNext(now)
	}
}

func (a *Association) leaveNext(now time.Time) {
	switch a.leaving {
	case leaveOrdinary:
		a.leaving = leaveControl
		if a.peer.UID != 0 {
			// Notify the peer even if this node has never sent to it, because it may watch a local
			// actor.
			a.emit(Write{Lane: proto.LaneControl, Frame: proto.AppendBare(nil, proto.KindGoodbye)})
			a.Demand(now, proto.LaneControl)
			return
		}
		a.leaveNext(now)
	case leaveControl:
		a.leaving = leaveDone
		a.emit(Left{})
	}
}

// GoodbyeAcked records that the peer has acknowledged the goodbye frame on lane, and so has read
// everything before it.
func (a *Association) GoodbyeAcked(now time.Time, lane proto.LaneID) {
	switch {
	case lane == proto.LaneControl && a.leaving == leaveControl:
		a.leaveNext(now)
	case a.lanes[lane].goodbyePending:
		a.lanes[lane].goodbyePending = false
		a.ordinaryGoodbyeDone(now)
	}
}

// leftLane is called when lane loses its connection. A shutdown then stops waiting for the
// acknowledgement of that lane's goodbye frame.
func (a *Association) leftLane(now time.Time, lane proto.LaneID) { a.GoodbyeAcked(now, lane) }

// Goodbye acknowledges a goodbye frame that the incarnation uid has sent on the inbound connection
// conn. On the control lane, the frame means that the peer's system has stopped, so the incarnation
// is declared gone. On other lanes it only requests the acknowledgement.
func (a *Association) Goodbye(now time.Time, conn, uid uint64, lane proto.LaneID) {
	a.Flush()
	a.emit(Reply{Conn: conn, Frame: proto.AppendBare(nil, proto.KindGoodbyeAck)})
	if lane == proto.LaneControl && uid == a.peer.UID {
		// endIncarnation would discard the system messages that are still held back.
		a.deliverHeld(len(a.held))
		a.endIncarnation(now, uid, Stopped)
	}
}
