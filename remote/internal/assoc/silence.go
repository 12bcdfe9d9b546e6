package assoc

import (
	"time"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// silence is the search for the cause of a missing answer. A firewall may have forgotten the
// control connection, or the other host has a new address: then nothing comes back, and the
// kernel takes long to notice. So the peer is asked on that connection and on a new one. If
// only the new one brings an answer, the old one is half-open, and is replaced.
type silence struct {
	noted bool
	until time.Time // when the old connection must have brought an answer; zero: the new one hasn't brought one yet
}

// Silent notes that the incarnation uid should have answered some time ago. It may be called
// again while the silence lasts.
func (a *Association) Silent(now time.Time, uid uint64) {
	if _, open := a.IsOpen(proto.LaneControl); !open || uid != a.peer.UID {
		return
	}
	a.emit(Write{Frame: proto.AppendNumber(nil, proto.KindPing, uid)})
	if !a.silence.noted && a.leaving == leaveNot {
		a.silence.noted = true
		a.Probe(now)
	}
}

// answeredOnNewConn notes that the peer has answered on a new connection.
func (a *Association) answeredOnNewConn(now time.Time) {
	if a.silence.noted && a.silence.until.IsZero() {
		a.silence.until = now.Add(a.lim.Answer)
	}
}

// halfOpenAt is when the control connection counts as half-open.
func (a *Association) halfOpenAt() time.Time {
	if _, open := a.IsOpen(proto.LaneControl); !open || a.leaving != leaveNot {
		return time.Time{}
	}
	return a.silence.until
}

// replaceHalfOpen replaces the control connection, and asks for signs of life on those with
// user messages: they have probably been forgotten as well. They get more time, because an
// answer there comes after everything that was sent before. The silence ends when the new
// connection is open; see Pong.
func (a *Association) replaceHalfOpen(now time.Time, _ ShellState) {
	control := &a.lanes[proto.LaneControl]
	a.emit(Lost{Lane: proto.LaneControl, UID: control.uid})
	control.failing = now
	a.Redial(now, proto.LaneControl)
	for k := range a.lanes {
		if l, lane := &a.lanes[k], proto.LaneID(k); l.phase == laneOpen && lane.CarriesMessages() {
			l.asking, l.pingAt = true, now.Add(a.lim.Stuck)
			a.emit(Write{Lane: lane, Frame: proto.AppendNumber(nil, proto.KindPing, l.uid)})
		}
	}
}
