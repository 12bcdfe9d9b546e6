package assoc

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/phi"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	maxGone            = 64 // incarnations remembered as gone
	maxPendingInbounds = 16 // connections that wait until the address has been asked
)

// Association is everything that this node knows about one address.
type Association struct {
	self proto.Identity
	addr string
	lim  Limits
	rand *rand.Rand // spreads the waits between attempts; nil: they aren't spread

	peer            proto.Identity // the current incarnation; UID 0: unknown
	gone            []uint64       // newest last
	pendingInbounds []pendingInbound
	suspect         uint64 // an incarnation, other than the known one, that messages refer to; 0: none
	doubted         bool   // the current incarnation is asked whether it is still there

	lanes []lane // by proto.LaneID: the fixed ones and Limits.Lanes ordinary ones

	out         outWindow
	in          inWindow
	ackConn     uint64              // the connection on which an acknowledgement is due; 0: none
	unsent      []proto.SystemFrame // for an incarnation that hasn't answered yet
	unsentAt    time.Time           // when the first of them was added
	unsentBytes int                 // their estimated size
	held        []heldSystem        // arrived in order, waiting for messages on other lanes

	reached   proto.Position           // of the other lanes, while messages are held
	arrivedAt [proto.LaneMax]time.Time // when data last arrived on each lane, while messages were held

	watch   heartbeat
	silence silence
	leaving leaveStep
	usedAt  time.Time // when the address was last used; zero: never, or it is forgotten

	effects []Effect
}

// Limits are the times and sizes of an association.
type Limits struct {
	Lanes  int // ordinary lanes
	Window WindowLimits

	Handshake time.Duration // to connect and shake hands
	Redial    actor.Backoff // between attempts to connect
	CoolDown  time.Duration // how long this node leaves a peer alone that has refused it
	DeliverBy time.Duration // how long messages wait for a connection

	GiveUp        time.Duration // how long a known incarnation may leave system messages unacknowledged
	GiveUpUnknown time.Duration // the same for an address that has never answered
	Stuck         time.Duration // after that long without acknowledgements, an open stream is dialed again
	Answer        time.Duration // how much longer an answer may take on an open stream than on a new one
	HoldMax       time.Duration // how long a system message waits for other lanes on which nothing arrives

	Silence time.Duration // how long the answer to a ping on a lane of user messages may take
	Idle    time.Duration // between two checks whether an open stream is used
	Forget  time.Duration // an address unused for that long is probed, and then forgotten

	Heartbeat time.Duration // between two pings of a watched node; 0: the cluster detects failures
	Phi       phi.Settings
}

// pendingInbound is a connection of an incarnation other than the known one. It is answered once
// the address itself has been asked who is there.
type pendingInbound struct {
	conn  uint64
	from  proto.Identity
	until time.Time
}

// New returns the association of self with an address. With a nil rand, the waits between
// attempts aren't spread.
func New(self proto.Identity, addr string, lim Limits, rand *rand.Rand) *Association {
	return &Association{self: self, addr: addr, lim: lim, rand: rand, lanes: make([]lane, proto.LaneFixed+lim.Lanes-1)}
}

// Effects returns what has to be done since the last call, in order.
func (a *Association) Effects() []Effect {
	effects := a.effects
	a.effects = nil
	return effects
}

func (a *Association) emit(e Effect) { a.effects = append(a.effects, e) }

// Peer returns the current incarnation; its UID is 0 if that is unknown.
func (a *Association) Peer() proto.Identity { return a.peer }

// Gone returns the incarnations that are permanently gone. The caller must not change the slice.
func (a *Association) Gone() []uint64 { return a.gone }

func (a *Association) isGone(uid uint64) bool { return slices.Contains(a.gone, uid) }

// Incoming handles a connection whose hello is acceptable in general.
func (a *Association) Incoming(now time.Time, conn uint64, from proto.Identity) {
	a.Used(now)
	switch {
	case a.isGone(from.UID):
		a.emit(Refuse{Conn: conn, Code: proto.RefusedGone,
			Text: fmt.Sprintf("incarnation %d of %s was declared dead here; restart it", from.UID, a.addr)})
	case a.peer.UID == 0 || a.peer.UID == from.UID:
		a.emit(Welcome{Conn: conn})
		a.learn(now, from)
		if len(a.unsent) > 0 {
			a.Named(now, a.unsent[0].ToUID)
		}
	case len(a.pendingInbounds) >= maxPendingInbounds:
		a.emit(Refuse{Conn: conn, Code: proto.RefusedBusy, Text: "too many connections that claim this address"})
	default:
		// The hello may be a delayed one from a dead process. So ask the address itself
		// who lives there.
		a.pendingInbounds = append(a.pendingInbounds, pendingInbound{conn: conn, from: from, until: now.Add(a.lim.Handshake)})
		a.Probe(now)
	}
}

// PendingInbounds returns the connections that wait until the address has been asked.
func (a *Association) PendingInbounds() (conns []uint64) {
	for _, k := range a.pendingInbounds {
		conns = append(conns, k.conn)
	}
	return conns
}

// confirmAt is when the first knocker has waited too long for the address to answer.
func (a *Association) confirmAt() time.Time {
	if len(a.pendingInbounds) == 0 {
		return time.Time{}
	}
	return a.pendingInbounds[0].until
}

func (a *Association) refuseUnconfirmed(now time.Time, _ ShellState) {
	for len(a.pendingInbounds) > 0 && !now.Before(a.pendingInbounds[0].until) {
		a.emit(Refuse{Conn: a.pendingInbounds[0].conn, Code: proto.RefusedStale, Text: "the address did not confirm that this incarnation lives there"})
		a.pendingInbounds = a.pendingInbounds[1:]
	}
}

// Probe asks the address who is there.
func (a *Association) Probe(now time.Time) {
	if p := a.lanes[proto.LaneProbe].phase; p == laneIdle || p == laneWaiting {
		a.dial(now, proto.LaneProbe)
	}
}

// Named notes that a message or watch refers to an incarnation by its uid. If that isn't
// the known incarnation, one of the two is out of date.
func (a *Association) Named(now time.Time, uid uint64) {
	if uid == 0 || a.peer.UID == 0 || uid == a.peer.UID || a.isGone(uid) || a.suspect != 0 {
		return
	}
	a.suspect = uid
	a.Probe(now)
}

// settle draws the conclusions once the address has said who is there: it answers the
// knockers, and declares gone the incarnations that were referred to and aren't there.
func (a *Association) settle(now time.Time, there uint64) {
	if a.suspect != 0 && a.suspect != there && there == a.peer.UID {
		a.endIncarnation(now, a.suspect, Replaced)
	}
	for there == a.peer.UID && len(a.unsent) > 0 {
		a.endIncarnation(now, a.unsent[0].ToUID, Replaced)
	}
	for _, k := range a.pendingInbounds {
		switch {
		case a.isGone(k.from.UID):
			a.emit(Refuse{Conn: k.conn, Code: proto.RefusedGone, Text: "this incarnation was declared dead here; restart it"})
		case k.from.UID == there:
			a.emit(Welcome{Conn: k.conn})
		default:
			a.emit(Refuse{Conn: k.conn, Code: proto.RefusedStale, Text: "another incarnation answers at this address"})
		}
	}
	a.pendingInbounds, a.suspect, a.doubted = nil, 0, false
}

// learn notes which incarnation is there.
func (a *Association) learn(now time.Time, peer proto.Identity) {
	if a.peer.UID == peer.UID {
		return
	}
	if a.peer.UID != 0 {
		a.endIncarnation(now, a.peer.UID, Replaced)
	}
	a.peer = peer
	a.emit(Met{Peer: peer})
	for k := range a.lanes {
		if l := &a.lanes[k]; l.phase == laneWaiting {
			l.until = now // the node is there: no reason to wait any longer
		}
	}
	for _, m := range a.takeUnsent(peer.UID) { // the others are settled once the address itself has answered
		a.Send(now, m)
	}
	if a.suspect == peer.UID {
		a.suspect = 0
	}
}

// Quarantine ends an incarnation permanently, because the user or the cluster demands it.
// uid 0 means the current one.
func (a *Association) Quarantine(now time.Time, uid uint64) {
	if uid == 0 {
		uid = a.peer.UID
	}
	if uid == 0 || a.isGone(uid) {
		return
	}
	a.endIncarnation(now, uid, Quarantined)
}

// endIncarnation permanently ends all communication with an incarnation.
func (a *Association) endIncarnation(now time.Time, uid uint64, why Reason) {
	a.Used(now)
	again := a.isGone(uid)
	if uid != 0 && !again {
		a.gone = append(a.gone, uid)
		if len(a.gone) > maxGone {
			a.gone = a.gone[1:]
		}
	}
	if uid == a.peer.UID {
		if a.leaving == leaveOrdinary || a.leaving == leaveControl {
			a.leaving = leaveDone
			a.emit(Left{})
		}
		a.peer = proto.Identity{}
		a.out, a.in, a.held, a.ackConn = outWindow{}, inWindow{}, nil, 0
		a.watch, a.silence, a.doubted = heartbeat{}, silence{}, false
		for k := range a.lanes {
			if l := &a.lanes[k]; l.phase == laneOpen && l.uid == uid {
				a.toIdle(now, proto.LaneID(k), why == Stopped)
			}
		}
	}
	a.takeUnsent(uid)
	if a.suspect == uid {
		a.suspect = 0
	}
	a.emit(Ended{UID: uid, Why: why, Again: again})
}
