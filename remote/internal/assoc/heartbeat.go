package assoc

import (
	"time"

	"github.com/troupe-go/troupe/internal/base/phi"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// maxUnanswered is how many pings may be without an answer before the connection is checked.
const maxUnanswered = 2

// heartbeat detects the failure of the peer while actors here watch its actors.
type heartbeat struct {
	on         bool
	uid        uint64
	next       time.Time
	phi        *phi.Detector
	unanswered int // pings since the last answer
}

// Watched returns the incarnation whose heartbeat is checked, 0 if none is.
func (a *Association) Watched() uint64 { return a.watch.uid }

// Phi returns the suspicion that the watched incarnation has failed, 0 if none is watched.
func (a *Association) Phi(now time.Time) float64 {
	if !a.watch.on {
		return 0
	}
	return a.watch.phi.Phi(now)
}

// startHeartbeat begins to check the heartbeat of the current incarnation.
func (a *Association) startHeartbeat(now time.Time) {
	if a.watch.on {
		return
	}
	a.watch = heartbeat{on: true, uid: a.peer.UID, next: now, phi: phi.New(a.lim.Phi)}
	a.watch.phi.Heartbeat(now) // the handshake was its first sign of life
}

// Pong handles a sign of life of the incarnation uid. On the control lane it is a
// heartbeat.
func (a *Association) Pong(now time.Time, uid uint64, lane proto.LaneID) {
	if lane != proto.LaneControl {
		a.lanes[lane].asking = false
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

// heartbeatAt is when the next ping is due.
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
