package assoc

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/clustered/phi"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	maxGone = 64 // number of dead incarnations remembered per address
	// maxPendingInbounds limits the inbound connections that wait while this node dials their
	// claimed address to verify their incarnation.
	maxPendingInbounds = 16
)

// Association is the state machine for the connections and system messages between this node and
// one remote address. It is not safe for concurrent use.
type Association struct {
	self proto.Identity
	addr string
	lim  Limits
	rand *rand.Rand // source of jitter for redial delays; nil disables jitter

	peer proto.Identity // current incarnation at the address; UID is 0 if unknown
	// gone holds the uids of the peer's incarnations with which communication has ended
	// permanently, newest last.
	gone            []uint64
	pendingInbounds []pendingInbound
	// unconfirmedUID is a uid that an outgoing message has addressed, but that differs from the known
	// incarnation. A probe is finding out which of the two is current. It is 0 otherwise.
	unconfirmedUID uint64
	probingIdle    bool // set while a probe checks that a long-idle peer still exists

	lanes []lane // state of each outbound connection, indexed by proto.LaneID

	out         outWindow
	in          inWindow
	ackConn     uint64              // inbound connection that is owed an acknowledgement, or 0
	unsent      []proto.SystemFrame // system messages awaiting a handshake with their incarnation
	unsentAt    time.Time           // when system messages started to wait for a handshake
	unsentBytes int                 // estimated bytes of the system messages awaiting a handshake
	unsentTo    map[uint64]bool     // incarnations to which the messages in unsent are addressed
	held        []heldSystem        // received system messages that wait for earlier user messages

	reached proto.Position // user messages read on each lane, as last passed to Progress
	// arrivedAt is when data last arrived on each lane. It is only updated while system messages
	// wait for earlier user messages.
	arrivedAt [proto.LaneMax]time.Time

	watch   heartbeat
	silence silence
	leaving leaveStep
	usedAt  time.Time // when the address was last used; zero if never or forgotten

	effects []Effect
}

// Limits holds the timeouts and size limits of an association.
type Limits struct {
	Lanes  int // number of connections for ordinary messages
	Window WindowLimits

	Handshake time.Duration // time limit for connecting and completing the handshake
	Redial    actor.Backoff // backoff between attempts to connect
	CoolDown  time.Duration // wait before redialing a peer that has refused this node
	DeliverBy time.Duration // how long messages wait for a connection

	GiveUp time.Duration // how long a known incarnation may leave system messages unacknowledged
	// GiveUpUnknown is how long system messages wait for a first handshake with their incarnation,
	// before that incarnation is declared gone.
	GiveUpUnknown time.Duration
	// Stuck is how long an open control connection may leave system messages unacknowledged before
	// it is replaced.
	Stuck time.Duration
	// Answer is how long to keep waiting for a pong on the control connection after the peer has
	// answered on a new connection. The control connection then counts as half-open.
	Answer time.Duration
	// HoldMax is how long a received system message waits for earlier user messages while no data
	// arrives on their connections.
	HoldMax time.Duration

	Silence time.Duration // ping interval and timeout on connections for user messages
	Idle    time.Duration // interval between checks for unused connections
	// Forget is how long an address may be unused before this node dials it to check that the peer
	// still exists, or discards its state if no incarnation is known there.
	Forget time.Duration

	// Heartbeat is the interval between pings to a peer with watched actors. It is 0 if the cluster
	// detects failures instead.
	Heartbeat time.Duration
	Phi       phi.Settings
}

// pendingInbound is an inbound connection that claims a different incarnation than the known one.
// Its handshake is answered once a probe has shown which incarnation is at the address.
type pendingInbound struct {
	conn  uint64
	from  proto.Identity
	until time.Time
}

// New returns the association between the node self and the address addr. rand provides jitter for
// redial delays, and may be nil.
func New(self proto.Identity, addr string, lim Limits, rand *rand.Rand) *Association {
	return &Association{self: self, addr: addr, lim: lim, rand: rand, lanes: make([]lane, proto.LaneFixed+lim.Lanes-1)}
}

// Effects removes and returns the effects that have been queued since the last call. The caller
// must perform them in order.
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

// Incoming decides whether to accept the inbound connection conn, whose hello the caller has
// already validated. from is the dialer's identity. Incoming emits [Welcome] or [Refuse], possibly
// after probing the address.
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
		// This may be a restart, or a delayed hello from a process that has since died. Dial the
		// address to find out which incarnation is there.
		a.pendingInbounds = append(a.pendingInbounds, pendingInbound{conn: conn, from: from, until: now.Add(a.lim.Handshake)})
		a.Probe(now)
	}
}

// PendingInbounds returns the ids of the inbound connections whose handshake is on hold while this
// node dials the peer's address to verify the incarnation that they claim.
func (a *Association) PendingInbounds() (conns []uint64) {
	for _, k := range a.pendingInbounds {
		conns = append(conns, k.conn)
	}
	return conns
}

// confirmAt returns when the oldest inbound connection that waits for a probe's result times out,
// or zero if there is none.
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

// Probe dials the address to find out which incarnation is there, unless a probe is already in
// progress.
func (a *Association) Probe(now time.Time) {
	if p := a.lanes[proto.LaneProbe].phase; p == laneIdle || p == laneWaiting {
		a.dial(now, proto.LaneProbe)
	}
}

// Named records that an outgoing message or watch addresses the incarnation uid. If a different
// incarnation is known, one of the two is outdated, and Named starts a probe to find out which.
func (a *Association) Named(now time.Time, uid uint64) {
	if uid == 0 || a.peer.UID == 0 || uid == a.peer.UID || a.isGone(uid) || a.unconfirmedUID != 0 {
		return
	}
	a.unconfirmedUID = uid
	a.Probe(now)
}

// settle is called when a dial has shown which incarnation is at the address; the parameter there
// is its uid. settle accepts or refuses the pending inbound connections. Other incarnations that
// outgoing messages have addressed are declared gone.
func (a *Association) settle(now time.Time, there uint64) {
	if a.unconfirmedUID != 0 && a.unconfirmedUID != there && there == a.peer.UID {
		a.endIncarnation(now, a.unconfirmedUID, Replaced)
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
	a.pendingInbounds, a.unconfirmedUID, a.probingIdle = nil, 0, false
}

// learn makes peer the current incarnation. If a different incarnation was known, that one is
// declared gone.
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
			l.until = now // the peer is up, so skip the rest of the backoff
		}
	}
	for _, m := range a.takeUnsent(peer.UID) { // settle handles the messages for other incarnations
		a.Send(now, m)
	}
	if a.unconfirmedUID == peer.UID {
		a.unconfirmedUID = 0
	}
}

// Quarantine declares the incarnation uid permanently gone, at the request of the application or
// the cluster. A uid of 0 means the current incarnation.
func (a *Association) Quarantine(now time.Time, uid uint64) {
	if uid == 0 {
		uid = a.peer.UID
	}
	if uid == 0 || a.isGone(uid) {
		return
	}
	a.endIncarnation(now, uid, Quarantined)
}

// endIncarnation declares the incarnation uid permanently gone, discards its system messages,
// closes its connections, and emits [Ended].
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
		// This incarnation will never acknowledge the goodbye, so don't let the shutdown wait for
		// it.
		if a.leaving == leaveOrdinary || a.leaving == leaveControl {
			a.leaving = leaveDone
			a.emit(Left{})
		}
		a.peer = proto.Identity{}
		a.out, a.in, a.held, a.ackConn = outWindow{}, inWindow{}, nil, 0
		a.watch, a.silence, a.probingIdle = heartbeat{}, silence{}, false
		for k := range a.lanes {
			if l := &a.lanes[k]; l.phase == laneOpen && l.uid == uid {
				a.toIdle(now, proto.LaneID(k), why == Stopped)
			}
		}
	}
	a.takeUnsent(uid)
	if a.unconfirmedUID == uid {
		a.unconfirmedUID = 0
	}
	a.emit(Ended{UID: uid, Why: why, Again: again})
}
