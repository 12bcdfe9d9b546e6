package assoc

import (
	"time"

	"github.com/troupe-go/troupe/remote/internal/proto"
)

// silence is the state of a check for a half-open control connection. If a firewall drops the
// connection, or the peer's host changes its address, no answers arrive, and the kernel takes a
// long time to notice. The check therefore pings the peer on the existing connection, and also
// dials a new one. If the peer only answers on the new connection, the old one is replaced.
type silence struct {
	noted bool
	// until is the deadline for a pong on the existing control connection. It is zero until the
	// peer has answered on a new connection.
	until time.Time
}

// Silent tells the association that an answer from the incarnation uid is overdue, and starts a
// check for a half-open control connection. It may be called repeatedly while the silence lasts.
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

// answeredOnNewConn records that the peer has answered on a newly dialed connection. This matters
// if the existing control connection has gone silent: the peer is evidently alive, so that
// connection may be broken. It is given the time Limits.Answer, from now, to deliver a pong before
// it is replaced.
func (a *Association) answeredOnNewConn(now time.Time) {
	if a.silence.noted && a.silence.until.IsZero() {
		a.silence.until = now.Add(a.lim.Answer)
	}
}

// halfOpenAt returns when the silent control connection counts as half-open, or zero if no such
// deadline is running.
func (a *Association) halfOpenAt() time.Time {
	if _, open := a.IsOpen(proto.LaneControl); !open || a.leaving != leaveNot {
		return time.Time{}
	}
	return a.silence.until
}

// replaceHalfOpen replaces the half-open control connection, and pings the connections for user
// messages, which are probably broken too. Those pings have a longer timeout, because they queue
// behind earlier messages. Pong finishes the check when the new control connection is open.
func (a *Association) replaceHalfOpen(now time.Time, _ ShellState) {
	control := &a.lanes[proto.LaneControl]
	a.emit(Lost{Lane: proto.LaneControl, UID: control.uid})
	control.failing = now
	a.Redial(now, proto.LaneControl)
	for k := range a.lanes {
		if l, lane := &a.lanes[k], proto.LaneID(k); l.phase == laneOpen && lane.CarriesMessages() {
			l.awaitingPong, l.pingAt = true, now.Add(a.lim.Stuck)
			a.emit(Write{Lane: lane, Frame: proto.AppendNumber(nil, proto.KindPing, l.uid)})
		}
	}
}
