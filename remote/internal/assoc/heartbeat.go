package assoc

import (
	"time"

	"github.com/troupe-go/troupe/internal/clustered/phi"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// maxUnanswered is how many consecutive heartbeats may go unanswered before the association checks
// whether the control connection is half-open.
const maxUnanswered = 2

// heartbeat is the state of the failure detection for the peer. It only runs while local actors
// watch actors of the peer.
type heartbeat struct {
	on         bool
	uid        uint64
	next       time.Time
	phi        *phi.Detector
	unanswered int // heartbeats since the peer's last answer
}

// Watched returns the uid of the incarnation that is monitored with heartbeats, or 0 if there is
// none.
func (a *Association) Watched() uint64 { return a.watch.uid }

// Phi returns the failure detector's suspicion level for the peer, or 0 if the peer isn't
// monitored.
func (a *Association) Phi(now time.Time) float64 {
	if !a.watch.on {
		return 0
	}
	return a.watch.phi.Phi(now)
}

// startHeartbeat starts to monitor the current incarnation with heartbeats, unless it is monitored
// already.
func (a *Association) startHeartbeat(now time.Time) {
	if a.watch.on {
		return
	}
	a.watch = heartbeat{on: true, uid: a.peer.UID, next: now, phi: phi.New(a.lim.Phi)}
	a.watch.phi.Heartbeat(now) // count the handshake as the first heartbeat
}

// Pong records that the incarnation uid has answered a ping on lane. An answer on the control lane
// also counts as a heartbeat for the failure detector.
func (a *Association) Pong(now time.Time, uid uint64, lane proto.LaneID) {
	if lane != proto.LaneControl {
		a.lanes[lane].awaitingPong = false
		return
	}
	if uid == a.peer.UID {
		a.silence = silence{}
	}
	if a.watch.on && uid == a.watch.uid {
		a.watch.unanswered = 0
		a.watch.phi.Heartbeat(now)
	}
}

// heartbeatAt returns when the next heartbeat is due, or zero if the peer isn't monitored.
func (a *Association) heartbeatAt() time.Time {
	if !a.watch.on {
		return time.Time{}
	}
	return a.watch.next
}

func (a *Association) beat(now time.Time, s ShellState) {
	w := &a.watch
	if !s.Watched {
		a.watch = heartbeat{}
		return
	}
	w.next = now.Add(a.lim.Heartbeat)
	if !w.phi.Available(now) {
		a.endIncarnation(now, w.uid, Unreachable)
		return
	}
	w.unanswered++
	if w.unanswered > maxUnanswered {
		a.Silent(now, w.uid)
	} else if a.lanes[proto.LaneControl].phase == laneOpen {
		a.emit(Write{Frame: proto.AppendNumber(nil, proto.KindPing, w.uid)})
	}
	a.Demand(now, proto.LaneControl)
}
