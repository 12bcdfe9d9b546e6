package assoc

import (
	"slices"
	"time"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// leaveStep is how far this node's goodbye has come.
type leaveStep uint8

const (
	leaveNot      leaveStep = iota
	leaveOrdinary           // the lanes of user messages say goodbye
	leaveControl            // then the control lane
	leaveDone
)

// Leave says goodbye: first on the lanes of user messages, so that everything sent before
// arrives, then on the control lane, which ends this incarnation for the peer.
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

// ordinaryGoodbyeDone continues with the control lane once all others have said goodbye, and the peer has all
// stops. The goodbye overtakes the rest of the backlog.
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
			// Even if nothing was sent to the peer yet: it may watch an actor here.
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

// GoodbyeAcked notes that the peer has read everything that was sent on a lane.
func (a *Association) GoodbyeAcked(now time.Time, lane proto.LaneID) {
	switch {
	case lane == proto.LaneControl && a.leaving == leaveControl:
		a.leaveNext(now)
	case a.lanes[lane].goodbyePending:
		a.lanes[lane].goodbyePending = false
		a.ordinaryGoodbyeDone(now)
	}
}

// leftLane continues the goodbye when a lane has lost its connection during it.
func (a *Association) leftLane(now time.Time, lane proto.LaneID) { a.GoodbyeAcked(now, lane) }

// Goodbye handles the peer's goodbye. On the control lane it says that the peer's system
// has stopped; on the others it only asks whether everything has arrived.
func (a *Association) Goodbye(now time.Time, conn, uid uint64, lane proto.LaneID) {
	a.Flush()
	a.emit(Reply{Conn: conn, Frame: proto.AppendBare(nil, proto.KindGoodbyeAck)})
	if lane == proto.LaneControl && uid == a.peer.UID {
		a.deliverHeld(len(a.held))
		a.endIncarnation(now, uid, Stopped)
	}
}
