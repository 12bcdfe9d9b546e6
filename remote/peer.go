package remote

import (
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/transport"
)

// peer carries out what the association with one address decides. Inputs are queued, and
// applied one after the other by the runner: the goroutine that posts an input while no
// other goroutine applies any. So inputs have an order, no goroutine waits, and no lock
// is held while effects call out.
type peer struct {
	outbox
	peerClass
	host peerHost
	open openStreams

	inputMu sync.Mutex
	inputs  []func(*assoc.Association, time.Time)
	running bool

	// What the runner publishes for other goroutines.
	unacknowledged atomic.Int64
	flushed        atomic.Uint64 // acknowledged system messages, updated only while Flush or Close waits for them
	phi            atomic.Uint64 // bits of a float64

	undecodable undecodableQuotas

	// reached is how many messages have been read from the incoming streams.
	reachedMu sync.Mutex
	reached   proto.Position
	holding   atomic.Bool   // system messages wait for the incoming streams
	arrivals  atomic.Uint64 // pieces read from the streams of user messages

	// Only the runner touches the rest.
	announcer
	assoc        *assoc.Association
	remembered   bool                // by the host
	streams      []*outbound         // by proto.LaneID
	live         []*outbound         // dialed, and not yet both ended and accounted for
	rotating     [proto.LaneMax]bool // the stream is being replaced
	timer        actor.Timer
	timerAt      time.Time
	stopsArrived *actor.Latch // nil: no Flush waits for stops
	postponed    postponed
}

// peerHost is what a peer needs of the layers above it.
type peerHost interface {
	remember(p *peer)
	forget(p *peer)
	met(addr string) // another incarnation is known there

	// About connections that other nodes have dialed:
	reply(conn uint64, frame []byte)
	welcome(conn uint64)
	refuse(conn uint64, no proto.Refusal)
	classesOf(conns []uint64) []Class
	hasInbound(addr string, uid uint64) bool
	closeInbound(addr string, uid uint64, gently bool)
	closeLessPrivileged(addr string, uid uint64, than Class)

	left() // the goodbye to a peer is over
}

func newPeer(n *node, host peerHost, addr string) *peer {
	p := &peer{host: host, assoc: assoc.New(n.self, addr, n.limits, n.sys.Rand("remote/"+addr))}
	p.outbox.init(n, addr)
	p.announcer = announcer{box: &p.outbox}
	p.streams = make([]*outbound, len(p.lanes))
	return p
}

// post applies an input: now, unless another goroutine is the runner.
func (p *peer) post(input func(*assoc.Association, time.Time)) {
	p.inputMu.Lock()
	p.inputs = append(p.inputs, input)
	if p.running {
		p.inputMu.Unlock()
		return
	}
	p.running = true
	p.inputMu.Unlock()
	p.run()
}

func (p *peer) run() {
	for {
		p.inputMu.Lock()
		inputs := p.inputs
		p.inputs = nil
		p.inputMu.Unlock()
		now := p.node.clock.Now()
		for _, input := range inputs {
			p.remember(now)
			input(p.assoc, now)
			p.perform(now)
		}
		p.assoc.Flush()
		p.perform(now)
		p.checkHeld(now)
		p.arm(now)
		p.show(now)
		p.inputMu.Lock()
		if len(p.inputs) == 0 {
			p.running = false
			p.inputMu.Unlock()
			return
		}
		p.inputMu.Unlock()
	}
}

// show publishes state that only the runner may read.
func (p *peer) show(now time.Time) {
	p.unacknowledged.Store(int64(p.assoc.Unacknowledged()))
	p.phi.Store(math.Float64bits(p.assoc.Phi(now)))
	if p.stopsArrived != nil || p.node.closing.Load() {
		p.flushed.Store(p.assoc.Acknowledged())
	}
	if p.stopsArrived != nil && !p.assoc.HasDelayedStops() {
		p.stopsArrived.Open()
		p.stopsArrived = nil
	}
}

// checkHeld checks the position of the incoming streams again after their readers were
// told that system messages wait for it: it may have changed in between.
func (p *peer) checkHeld(now time.Time) {
	held := p.assoc.IsHolding()
	p.holding.Store(held)
	if held {
		p.assoc.Progress(now, p.assoc.Peer().UID, p.reachedBy(p.assoc.Peer().UID))
		p.perform(now)
		p.holding.Store(p.assoc.IsHolding())
	}
}

// arm schedules tick for the next time at which something is due.
func (p *peer) arm(now time.Time) {
	at, ok := p.assoc.Next()
	if !ok || p.node.isOver() {
		if p.timer != nil {
			p.timer.Stop()
			p.timer = nil
		}
		return
	}
	if p.timer != nil && !at.Before(p.timerAt) {
		return // the timer fires early enough, and is then set again
	}
	if p.timer != nil {
		p.timer.Stop()
	}
	p.timerAt = at
	p.timer = p.node.clock.AfterFunc(max(at.Sub(now), 0), p.tick)
}

func (p *peer) tick() {
	p.post(func(a *assoc.Association, now time.Time) {
		p.timer = nil
		s := p.shellState()
		for k, l := range p.lanes {
			s.Unused[k] = l != nil && a.IsIdleCheckDue(now, proto.LaneID(k)) && l.CloseUnused()
		}
		s.KnownAlive = a.IsDisuseCheckDue(now) && p.knownAlive()
		a.Tick(now, s)
	})
}

func (p *peer) shellState() assoc.ShellState {
	uid := p.assoc.Watched()
	s := assoc.ShellState{Watched: uid != 0 && p.node.port.Watched(p.addr, uid)}
	for k, l := range p.lanes {
		if l != nil {
			s.Wanted[k], s.Sent[k] = l.HasPending(), l.Position()
		}
	}
	return s
}

func (p *peer) dial(lane proto.LaneID) {
	secret, class := p.secret(p.node.secrets.Load())
	if lane == proto.LaneProbe {
		secret, class = p.probeSecret(p.node.secrets.Load(), p.host.classesOf(p.assoc.PendingInbounds()))
	}
	if lane != proto.LaneProbe {
		p.connectErr.CompareAndSwap(nil, &NotConnectedError{Addr: p.addr, Cause: CauseSilent, Text: textDialing})
	}
	o := newOutbound(p, &p.outbox, &p.open, lane, p.spelled(secret), class)
	p.streams[lane] = o
	p.live = append(p.live, o)
	o.dial()
}

// laneUp, laneDown and laneRefused implement outboundHost. They ignore streams that were
// given up.
func (p *peer) laneUp(o *outbound, who proto.Identity) {
	p.post(func(a *assoc.Association, now time.Time) {
		switch {
		case p.streams[o.kind] != o:
		case p.disproved(o.kind, o.class, who.UID):
			p.dialAgain(a, now, o)
		default:
			p.answered = who.UID
			p.connectErr.Store(nil)
			a.LaneUp(now, o.kind, who)
		}
	})
}

// dialAgain ends a stream that was answered, before anything was sent on it, and has
// another one dialed with what is known now.
func (p *peer) dialAgain(a *assoc.Association, now time.Time, o *outbound) {
	p.instruments.failed.Add(1)
	p.streams[o.kind] = nil
	a.LaneDown(now, o.kind, p.closeLane(o.kind))
	o.close()
}

func (p *peer) laneDown(o *outbound, err error) {
	p.post(func(a *assoc.Association, now time.Time) {
		if p.streams[o.kind] != o {
			return
		}
		p.streams[o.kind] = nil
		wanted := false
		if o.kind != proto.LaneProbe {
			wanted = p.closeLane(o.kind)
		}
		if _, open := a.IsOpen(o.kind); open && o.kind != proto.LaneProbe {
			p.lostStream(o, err)
		} else {
			p.failedToOpen(o.kind, err)
		}
		a.LaneDown(now, o.kind, wanted)
	})
}

// lostStream notes that an open stream broke.
func (p *peer) lostStream(o *outbound, err error) {
	o.broken = true // published once it is known which messages have arrived
	p.instruments.lost.Add(1)
	p.lost(o.kind, err)
}

func (p *peer) failedToOpen(lane proto.LaneID, err error) {
	p.instruments.failed.Add(1)
	n := p.node
	if errors.Is(err, transport.ErrTLS) {
		n.warnOnce("tls to "+p.addr, func() {
			n.log().Warn().Str("peer", p.addr).Err(err).Msg("no connection; said once for each peer")
		})
	}
	n.log().Debug().Str("peer", p.addr).Stringer("lane", lane).Err(err).Msg("no connection")
	cause, text := causeOf(err)
	p.notConnected(0, cause, text)
}

func (p *peer) laneRefused(o *outbound, r proto.Refusal) {
	p.post(func(a *assoc.Association, now time.Time) {
		if p.streams[o.kind] != o {
			return
		}
		if r.Code == proto.RefusedSecret {
			p.trimSecret.Store(o.secret.trimmed != nil)
			if p.trimSecret.Load() {
				p.dialAgain(a, now, o)
				return
			}
		}
		if (r.Code == proto.RefusedName || r.Code == proto.RefusedSecret) && p.disproved(o.kind, o.class, 0) {
			p.dialAgain(a, now, o)
			return
		}
		p.instruments.failed.Add(1)
		p.closeStream(o.kind)
		cause, text := causeOfRefusal(r, p.node.self, p.addr)
		p.notConnected(r.UID, cause, text)
		if r.Code != proto.RefusedGone {
			r.Text = text
		}
		a.LaneRefused(now, o.kind, r)
	})
}

// streamEnded implements outboundHost: it accounts for a stream that has ended, or never
// had a connection, and forgets it.
func (p *peer) streamEnded(o *outbound) {
	o.settle()
	o.over.Open()
	p.live = slices.DeleteFunc(p.live, func(l *outbound) bool { return l == o })
	p.node.alive.end()
}

// closeStream ends the stream of a lane at once.
func (p *peer) closeStream(lane proto.LaneID) {
	if o := p.streams[lane]; o != nil {
		p.streams[lane] = nil
		if lane != proto.LaneProbe {
			p.closeLane(lane)
		}
		o.close()
	}
}

// leaveStream lets a stream end once everything on it has been read. The lane may already
// have another stream.
func (p *peer) leaveStream(lane proto.LaneID) {
	o := p.streams[lane]
	if o == nil || lane == proto.LaneProbe {
		p.closeStream(lane)
		return
	}
	p.streams[lane] = nil
	pings := p.lanes[lane].Pings()
	p.closeLane(lane)
	o.pingLast(o.to, pings+1)
	p.node.after(p.node.cfg.StreamTimeout, o.close) // up to Config.BufferMax bytes are read before the answer
}

// end closes everything, and drops the messages that wait.
func (p *peer) end() {
	for lane := range p.streams {
		p.closeStream(proto.LaneID(lane))
	}
	for _, o := range p.live {
		o.close()
	}
	p.outbox.end()
}

// settle accounts for the messages on streams that should have ended by now.
func (p *peer) settle() {
	for _, o := range p.live {
		o.settle()
	}
}

// drain begins to replace a stream. Only a ping still goes out on it; the answer says
// that everything before it has been read.
func (p *peer) drain(lane proto.LaneID) {
	o, l := p.streams[lane], p.lanes[lane]
	uid, open := p.assoc.IsOpen(lane)
	if o == nil || !open || p.node.closing.Load() {
		return
	}
	pings, ok := l.Detach(&o.stream)
	if !ok {
		return
	}
	o.pingLast(uid, pings+1)
	p.node.after(p.node.cfg.HandshakeTimeout, func() {
		p.post(func(*assoc.Association, time.Time) {
			if p.streams[lane] == o {
				p.laneDown(o, errNotDrained)
				o.close()
			}
		})
	})
}

// drained implements outboundHost, and continues with a new stream.
func (p *peer) drained(a *assoc.Association, now time.Time, o *outbound) {
	switch {
	case p.streams[o.kind] != o:
		o.close()
	case p.node.closing.Load():
		p.lanes[o.kind].Attach(&o.stream) // a goodbye may wait there
	default:
		p.rotating[o.kind] = true
		a.Redial(now, o.kind)
	}
}

// perform carries out the queued effects, in order.
func (p *peer) perform(now time.Time) {
	for effects := p.assoc.Effects(); len(effects) > 0; effects = p.assoc.Effects() {
		for _, e := range effects {
			p.carryOut(now, e)
		}
	}
}

func (p *peer) carryOut(now time.Time, e assoc.Effect) {
	r := p.node
	switch e := e.(type) {
	case assoc.Dial:
		p.dial(e.Lane)
	case assoc.Close:
		p.closeAs(now, e)
	case assoc.Lost:
		p.lostStream(p.streams[e.Lane], errSilent)
	case assoc.Open:
		p.opened(now, e)
	case assoc.DropWaiting:
		p.dropWaiting(p.assoc, now, e, p.lastFailure)
	case assoc.Write:
		if !p.lanes[e.Lane].Write(e.Frame) {
			r.stats.controlFull.Add(1) // it is kept, and sent again when there is room
		}
	case assoc.Reply:
		p.host.reply(e.Conn, e.Frame)
	case assoc.Welcome:
		p.host.welcome(e.Conn)
	case assoc.Refuse:
		p.host.refuse(e.Conn, proto.Refusal{Code: e.Code, UID: r.self.UID, Text: e.Text})
	case assoc.Deliver:
		p.deliverSystem(e)
	case assoc.Left:
		p.host.left()
	case assoc.Forget:
		p.remembered, p.postponed = false, nil
		p.host.forget(p)
		p.publishKnown(proto.Identity{})
	default:
		p.announce(e)
	}
}

// closeAs ends the stream of a lane. If a message was queued on the lane meanwhile, it
// demands a new one.
func (p *peer) closeAs(now time.Time, e assoc.Close) {
	if e.Unanswered {
		cause, text := causeOf(errUnanswered)
		p.notConnected(0, cause, text)
	}
	if e.Gentle {
		p.leaveStream(e.Lane)
	} else {
		p.closeStream(e.Lane)
	}
	if e.Lane != proto.LaneProbe && p.assoc.IsIdle(e.Lane) && p.lanes[e.Lane].Idle() {
		p.assoc.Demand(now, e.Lane)
	}
}

// opened lets messages flow on a lane.
func (p *peer) opened(now time.Time, e assoc.Open) {
	if e.Again {
		p.instruments.reconnects.Add(1)
	}
	if p.rotating[e.Lane] {
		p.rotating[e.Lane] = false
		p.node.sys.Publish(ConnectionRotated{Addr: p.addr, Control: e.Lane == proto.LaneControl})
	}
	o, peer := p.streams[e.Lane], p.assoc.Peer()
	o.to = e.UID
	dropped, tooLarge := p.lanes[e.Lane].Open(&o.stream, peer, p.formFor(peer))
	p.dropFrames(dropped, actor.DropBackpressure, nil)
	if p.sendInParts(peer, e.Lane, tooLarge) {
		p.assoc.Demand(now, proto.LaneLarge)
	}
}

// announce carries out the effects that only report something.
func (p *peer) announce(e assoc.Effect) {
	switch e := e.(type) {
	case assoc.Met:
		p.publishKnown(e.Peer)
		p.met(e.Peer)
		p.postponed.run()
		p.host.met(p.addr)
	case assoc.Ended:
		p.ended(e)
	case assoc.DeclaredDead:
		p.declaredDead(e)
	case assoc.Incompatible:
		p.incompatible(e.Text)
	}
}

// ended ends everything with an incarnation that is gone.
func (p *peer) ended(e assoc.Ended) {
	was := p.known.Load().present
	p.publishKnown(p.assoc.Peer())
	if e.UID != 0 {
		p.host.closeInbound(p.addr, e.UID, e.Why == assoc.Stopped)
		for _, l := range p.lanes {
			if l != nil {
				p.dropFrames(l.Drop(e.UID), actor.DropQuarantined, nil)
			}
		}
	}
	access.System(p.node.sys).Asks.NodeEnded(p.addr, e.UID, wire.NodeEnd{
		ReportsMoves: was.UID == e.UID && was.Can.Features&proto.FeatureNotices != 0,
		NothingWaits: !p.hasWaitingMessages(),
	})
	if e.Again || e.UID == 0 {
		return
	}
	p.instruments.ended.Add(1)
	if e.Why.IsVerdict() {
		p.instruments.quarantined.Add(1)
	}
	p.gone(e)
}

func (p *peer) publishKnown(present proto.Identity) {
	p.known.Store(&incarnations{present: present, gone: slices.Clone(p.assoc.Gone())})
}

func (p *peer) deliverSystem(e assoc.Deliver) {
	r, m := p.node, &e.Message
	op, ok := operationOf(m.Kind)
	if !ok {
		return // a newer version sends it
	}
	if class := p.classOf(e.From.UID); !r.cfg.Access.permits(class, op, m.ToPath) {
		p.denySystem(e, class, op)
		return
	}
	from := actor.Location{System: e.From.System, Addr: p.addr, UID: e.From.UID, Path: m.FromPath, ID: m.FromID}
	if m.FromAnyUID {
		from.UID = 0
	}
	to := actor.Location{System: r.self.System, Addr: r.self.Addr, UID: m.ToUID, Path: m.ToPath, ID: m.ToID}
	r.port.DeliverSystem(m.Kind, r.sys.RefOf(to), r.sys.RefOf(from))
}

// arrived notes that data of an incarnation was read on a lane, and how many messages in total.
func (p *peer) arrived(uid uint64, lane proto.LaneID, n uint64) {
	p.arrivals.Add(1)
	p.reachedMu.Lock()
	p.reached.Advance(uid, lane, n)
	p.reachedMu.Unlock()
	if p.holding.Load() {
		p.post(func(a *assoc.Association, now time.Time) {
			a.Arriving(now, uid, lane)
			a.Progress(now, uid, p.reachedBy(uid))
		})
	}
}

func (p *peer) reachedBy(uid uint64) proto.Position {
	p.reachedMu.Lock()
	defer p.reachedMu.Unlock()
	if p.reached.UID != uid {
		return proto.Position{}
	}
	return p.reached
}

// remember keeps the peer, because this node uses it.
func (p *peer) remember(now time.Time) {
	if !p.remembered {
		p.remembered = true
		p.assoc.Used(now)
		p.host.remember(p)
	}
}

// knownAlive reports whether the current incarnation is known to be alive although this node hasn't
// used it: it is connected, or the cluster judges its members.
func (p *peer) knownAlive() bool {
	uid := p.assoc.Peer().UID
	return p.node.cfg.IgnoreFailures && p.isMember(uid) || p.host.hasInbound(p.addr, uid)
}

// admit notes the class of an incarnation that is let in, and reports whether it may be
// let in.
func (p *peer) admit(uid uint64, class Class) bool {
	ok, impostor := p.peerClass.admit(uid, class)
	if impostor {
		p.host.closeLessPrivileged(p.addr, uid, class)
	}
	return ok
}

// denySystem refuses a system message. If an ask waits for the end of an actor that its
// node may not watch, the ask is told.
func (p *peer) denySystem(e assoc.Deliver, class Class, op operation) {
	m, who, n := &e.Message, e.From, p.node
	why := n.cfg.Access.lacking(class, op, m.ToPath)
	n.deny(who, class, op.String()+" actors", m.ToPath, why)
	if op == opWatch && strings.HasPrefix(m.FromPath, replyPrefix) {
		from := actor.Location{System: who.System, Addr: who.Addr, UID: who.UID, Path: m.FromPath, ID: m.FromID}
		n.sys.RefOf(from).Tell(actor.Failure{Err: &actor.DeadLetterError{Reason: actor.DropRefused, Cause: why}})
	}
}
