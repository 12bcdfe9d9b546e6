package remote

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/queue"
	"github.com/troupe-go/troupe/remote/transport"
)

// inbound is a connection that another node dialed: one lane of that node. The handshake
// settles who is at the other end, for the whole life of the connection.
type inbound struct {
	id    uint64
	owner inboundOwner
	host  string      // of the other end, for counting
	timer actor.Timer // runs until the handshake is done
	replyStream
	greeting greeting

	lifeline atomic.Bool // it carries nothing, and belongs to no association
	open     atomic.Bool // the welcome was sent
	dead     atomic.Bool // further input is ignored

	mu         sync.Mutex
	busy       bool       // Data is running
	successors []*inbound // connections that take over when Data has ended
	stopping   bool       // nothing more is read, and the sender has to be told
	last       []byte     // what else to tell the sender
	linger     actor.Timer
	over       bool

	// Only Data touches the rest. Other goroutines may read who, class and lane after the
	// hello.
	frames    proto.Splitter
	unlimited bool
	said      uint64    // the last message number that the sender was told
	unsaid    int       // bytes read since the last call of confirmProgress that read the clock
	saidAt    time.Time // when the sender last got a sign of progress
	delivery
	parts    parts
	pacer    queue.ReadPacer // of ordinary messages
	skipped  int             // frames of unknown kinds
	deadline frameDeadline
}

// receivedEvery is the number of messages after which the sender is told how many have
// been read.
const receivedEvery = 4096

// While data arrives, the sender gets a sign of progress every progressEvery, but at most one for progressBytes.
const (
	progressEvery = 100 * time.Millisecond
	progressBytes = 8 << 10
)

// inboundOwner is what an inbound connection needs of the layer above it.
type inboundOwner interface {
	// peerAt returns the peer at an address; false: there are too many.
	peerAt(addr string, class Class) (*peer, bool)
	// welcome lets a connection in.
	welcome(conn uint64)
	// admitLifeline ends the dialer's earlier lifelines; false: there are too many lifelines.
	admitLifeline(i *inbound) bool
	// closed forgets a connection that has ended.
	closed(i *inbound)
}

func newInbound(n *node, owner inboundOwner, large *budget, id uint64, conn transport.Conn) *inbound {
	i := &inbound{id: id, owner: owner, host: hostOf(conn.Peer()), frames: proto.Splitter{Max: proto.SmallFrameMax}}
	i.conn = conn
	i.greeting.node, i.greeting.conn = n, conn
	i.node, i.port, i.from = n, n.port, conn.Peer()
	i.parts.node, i.parts.budget, i.parts.conn, i.parts.back, i.parts.stalled = n, large, id, &i.replyStream, i.stalled
	return i
}

// hostOf returns the host of a network address, for counting.
func hostOf(addr string) string {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}

func (i *inbound) Data(b []byte) {
	if !i.enter() {
		return
	}
	defer i.leave()
	if !i.unlimited && i.open.Load() {
		i.unlimited = true
		i.frames.Max = i.node.cfg.FrameMax
	}
	i.refusing = i.lane.CarriesMessages() && i.node.overload.refusing.Load()
	i.arrived = time.Time{}
	i.read(b, len(b))
}

// read handles b, the unread end of a piece of size bytes.
func (i *inbound) read(b []byte, size int) {
	returned := false
	defer func() {
		if !returned {
			i.interrupted(b, size)
		}
	}()
	var err error
	if i.peer != nil && i.lane.Stream() == proto.StreamOrdinary {
		err = i.feedOrdinary(b)
	} else {
		err = i.frames.Feed(b, i.frame)
	}
	returned = true
	i.finishPiece(size, err)
}

// interrupted runs while the goroutine that reads b ends. After a decoder's runtime.Goexit it reads
// the rest of b, so that only one message is lost. Otherwise the state is unknown, and the
// connection ends.
func (i *inbound) interrupted(b []byte, size int) {
	exit := i.exit
	i.exit = nil
	switch {
	case exit == nil:
		i.kill()
	case exit.fatal != nil:
		i.finishPiece(size, exit.fatal)
	default:
		i.read(i.frames.Unread(b), size)
	}
}

// finishPiece delivers and confirms what was read of a piece, which ended with err.
func (i *inbound) finishPiece(size int, err error) {
	i.handOver()
	i.flushPosition()
	i.count(size)
	if i.got-i.said >= receivedEvery {
		i.confirmReceived()
	}
	i.unsaid += size
	if i.unsaid >= progressBytes {
		i.confirmProgress()
	}
	switch {
	case err == nil && i.unlimited:
		i.deadline.note(i.node.clock, i.frames.Incomplete(), i.node.cfg.FrameTimeout, i.late)
	case err != nil && !errors.Is(err, errNoMore):
		i.bad(err, wire.Printable(i.who.Addr))
	}
}

// feedOrdinary reads a piece of a stream of messages.
func (i *inbound) feedOrdinary(b []byte) error {
	before := i.got
	i.pacer.Begin()
	defer i.pacer.End()
	err := i.frames.Feed(b, i.frame)
	i.pacer.Arrived(i.got - before)
	i.pause()
	return err
}

func (i *inbound) pause() { i.pacer.Pause(i.got, i.yield) }

// yield delivers the messages read so far, and lets the receivers run.
func (i *inbound) yield() {
	i.handOver()
	if c, ok := i.conn.(transport.YieldingConn); ok {
		c.Yield()
	}
}

// count adds what has been read to the peer's instruments.
func (i *inbound) count(bytes int) {
	if i.peer == nil {
		return // the dialer hasn't proved itself
	}
	i.peer.instruments.receivedBytes.Add(uint64(bytes))
	if i.delivered > 0 {
		i.peer.instruments.received.Add(i.delivered)
		i.delivered = 0
	}
}

// late ends the connection because a frame wasn't completed in time.
func (i *inbound) late() { i.bad(errFrameLate, "") }

// bad ends the connection because of bad input.
func (i *inbound) bad(err error, peer string) {
	if i.dead.Load() {
		return
	}
	i.node.stats.badInput.Add(1)
	i.node.logUntrusted().Str("from", i.conn.Peer()).Str("peer", peer).Err(err).Msg("connection closed: bad input")
	i.kill()
}

// enter begins a call of Data. It returns false if the connection is over.
func (i *inbound) enter() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.busy = !i.dead.Load()
	return i.busy
}

// leave ends a call of Data, and lets in the connections that waited for it.
func (i *inbound) leave() {
	i.mu.Lock()
	successors, stopping := i.successors, i.stopping
	i.busy, i.successors = false, nil
	i.mu.Unlock()
	if stopping {
		i.stopped()
	}
	for _, next := range successors {
		i.owner.welcome(next.id)
	}
}

// replace ends the connection in favour of another one. If it returns false, something is
// still being read, and the other connection is let in after that.
func (i *inbound) replace(by *inbound) bool {
	i.mu.Lock()
	i.dead.Store(true)
	done := !i.busy
	if !done {
		i.successors = append(i.successors, by)
	}
	i.mu.Unlock()
	i.conn.Close()
	return done
}

func (i *inbound) kill() {
	i.dead.Store(true)
	i.conn.Close()
}

func (i *inbound) frame(b []byte) error {
	if i.dead.Load() {
		return errNoMore
	}
	kind, body := proto.Kind(b[0]), b[1:]
	switch {
	case i.peer == nil:
		return i.greet(kind, body)
	case !i.open.Load():
		return fmt.Errorf("%w: kind %d before the handshake is done", proto.ErrMalformed, kind)
	}
	if kind == proto.KindMessage {
		return i.message(body)
	}
	i.handOver()
	switch kind {
	case proto.KindSystem:
		return i.system(body)
	case proto.KindPart:
		return i.part(body)
	case proto.KindPing, proto.KindPosition, proto.KindTableTaken:
		n, err := proto.ReadNumber(body)
		if err != nil {
			return err
		}
		return i.number(kind, n)
	case proto.KindGoodbye:
		i.flushPosition()
		i.confirmReceived()
		i.peer.post(func(a *assoc.Association, now time.Time) { a.Goodbye(now, i.id, i.who.UID, i.lane) })
	default:
		return i.skip(kind)
	}
	return nil
}

// message delivers a message, after a pause if one is due.
func (i *inbound) message(body []byte) error {
	if i.pacer.PauseDue(i.got) && i.lane.Stream() == proto.StreamOrdinary {
		i.pause()
	}
	if i.indexes.isDue() {
		if table := i.indexes.offer(); table != nil && !i.reply(table) {
			i.indexes.withdraw()
		}
	}
	return i.delivery.message(body)
}

// part takes a part of a large message, and delivers the message with the last one.
func (i *inbound) part(body []byte) error {
	if i.lane != proto.LaneLarge {
		return fmt.Errorf("%w: part of a message on the %v stream", proto.ErrMalformed, i.lane)
	}
	message, whole, err := i.parts.add(body, i.isRefused)
	if message == nil || err != nil {
		return err
	}
	defer i.parts.next()
	switch {
	case !whole:
		err = i.refused(message)
	case proto.Kind(message[0]) != proto.KindMessage:
		err = fmt.Errorf("%w: kind %d in parts", proto.ErrMalformed, message[0])
	default:
		err = i.message(message[1:])
	}
	return err
}

// stalled ends the connection because a large message makes no progress.
func (i *inbound) stalled() {
	i.node.log().Warn().Str("peer", wire.Printable(i.who.Addr)).Stringer("for", stalledAfter).Msg("connection closed: a large message has stalled")
	i.kill()
}

// maxSkipped limits the frames of unknown kinds on a connection.
const maxSkipped = 1000

// skip ignores a frame of an unknown kind, which a newer version may send. Nodes use the
// highest version that both speak, so a peer that sends many of them isn't a real node.
func (i *inbound) skip(kind proto.Kind) error {
	i.node.stats.skipped.Add(1)
	i.skipped++
	if i.skipped > maxSkipped {
		return fmt.Errorf("%w: more than %d of unknown kinds, the last of kind %d", proto.ErrMalformed, maxSkipped, kind)
	}
	return nil
}

// number handles a frame whose only field is a number.
func (i *inbound) number(kind proto.Kind, n uint64) error {
	switch {
	case kind == proto.KindPosition:
		i.got, i.said = n, n
	case kind == proto.KindTableTaken:
		return i.indexes.taken(i.node, i.who, n)
	case n == i.node.self.UID:
		i.confirmReceived()
		i.reply(proto.AppendNumber(nil, proto.KindPong, n))
	}
	return nil
}

// otherClass refuses a node that claims to be an incarnation with more permissions here.
func (n *node) otherClass() proto.Refusal {
	return proto.Refusal{Code: proto.RefusedName, UID: n.self.UID, Text: "this address belongs to a node of another class"}
}

// refuseDialer refuses a dialer that has not yet proved who it is. One that keeps dialing for the
// same reason is only mentioned once.
func (i *inbound) refuseDialer(t *dialerRefusal) error {
	i.node.stats.refused.Add(1)
	peer, no := wire.Printable(t.who.Addr), t.why
	i.node.warnOnce("refused "+peer+" "+wire.Printable(no.Text), func() {
		i.node.logUntrusted().Str("from", i.conn.Peer()).Str("peer", peer).Msg("connection refused: " + cmp.Or(t.note, no.Text))
	})
	if len(i.node.currentSecrets()) > 0 {
		no = no.Redacted()
	}
	i.refuse(no)
	return errNoMore
}

func (i *inbound) greet(kind proto.Kind, body []byte) error {
	if i.lifeline.Load() {
		return fmt.Errorf("%w: kind %d on a lifeline", proto.ErrMalformed, kind)
	}
	h, challenge, err := i.greeting.next(kind, body)
	if no, ok := errors.AsType[*dialerRefusal](err); ok {
		return i.refuseDialer(no)
	}
	if err != nil {
		return err
	}
	if h == nil {
		i.reply(challenge)
		return nil
	}
	if h.Lifeline != 0 && h.Lane == proto.LaneProbe {
		return i.acceptLifeline(h)
	}
	return i.requestAdmission(h)
}

// acceptLifeline keeps the connection open and idle. The transport turns every close by this process into a
// reset, so no other code has to know that a bare end of this stream would declare the process dead.
func (i *inbound) acceptLifeline(h *proto.Hello) error {
	n := i.node
	i.who, i.lane, i.class = h.From, h.Lane, i.greeting.classOf()
	if !n.acceptsLifelines.Load() || h.Lifeline != n.self.UID || i.class != Member || !i.owner.admitLifeline(i) {
		i.refuse(proto.Refusal{Code: proto.RefusedLifeline, UID: n.self.UID, Text: "this node declines the lifeline"})
		return errNoMore
	}
	var route proto.Route
	route.Acceptor, route.Dialer = makeLifeline(i.conn)
	i.lifeline.Store(true)
	i.welcome()
	i.reply(proto.AppendLifeline(nil, route))
	return nil
}

// isLane reports whether the connection is an open lane of an association.
func (i *inbound) isLane() bool { return i.open.Load() && !i.lifeline.Load() }

// requestAdmission asks the association to let the dialer in.
func (i *inbound) requestAdmission(h *proto.Hello) error {
	i.class = i.greeting.classOf()
	i.denied = i.node.cfg.Access.denied(i.class)
	p, ok := i.owner.peerAt(h.From.Addr, i.class)
	if !ok {
		i.refuse(proto.Refusal{Code: proto.RefusedBusy, UID: i.node.self.UID, Text: "too many peers"})
		return errNoMore
	}
	if p.admitted.Load().forbids(h.From.UID, i.class) {
		return i.refuseDialer(&dialerRefusal{who: h.From, why: i.node.otherClass()})
	}
	if p.undecodable.isThrottled(i.node.clock.Now(), h.From.UID, h.Lane) {
		i.refuse(proto.Refusal{Code: proto.RefusedBusy, UID: i.node.self.UID, Text: errUndecodableRate.Error()})
		return errNoMore
	}
	i.who, i.lane, i.peer, i.pacer = h.From, h.Lane, p, p.flow.Reader()
	if i.lane.Stream() == proto.StreamOrdinary {
		i.indexes.tally = proto.NewTally(proto.TableMax)
	}
	p.post(func(a *assoc.Association, now time.Time) { a.Incoming(now, i.id, h.From) })
	return nil
}

// welcome lets messages in.
func (i *inbound) welcome() {
	i.timer.Stop()
	i.open.Store(true)
	i.reply(proto.Seal(proto.AppendWelcome(nil, proto.Welcome{
		Version: i.who.Can.Version, From: i.node.self, Features: i.who.Can.Features, LargeMax: i.node.self.Can.LargeMax,
	}), i.greeting.session.Load()))
}

// refuse sends a refusal, and ends the connection once it is written.
func (i *inbound) refuse(r proto.Refusal) {
	b := proto.AppendRefusal(nil, r)
	if i.open.Load() {
		i.stop(b)
		return
	}
	i.reply(proto.Seal(b, i.greeting.session.Load()))
	i.finish()
}

func (i *inbound) Closed(err error) {
	if errors.Is(err, transport.ErrTLS) {
		i.node.stats.refused.Add(1)
		host := hostOf(i.conn.Peer())
		i.node.warnOnce("tls "+host, func() {
			i.node.log().Warn().Str("from", host).Err(err).Msg("connection refused; said once for each host")
		})
	}
	i.dead.Store(true)
	i.timer.Stop()
	i.mu.Lock()
	i.over = true
	if i.linger != nil {
		i.linger.Stop()
	}
	i.mu.Unlock()
	i.deadline.end()
	i.parts.release(true)
	i.owner.closed(i)
}

// finish ends the connection once the queued answers are written.
func (i *inbound) finish() {
	i.dead.Store(true)
	i.closeWritten()
}

func (i *inbound) flushPosition() {
	if i.lane.CarriesMessages() && i.open.Load() {
		i.peer.arrived(i.who.UID, i.lane, i.got)
	}
}

func (i *inbound) system(body []byte) error {
	if i.lane != proto.LaneControl {
		return fmt.Errorf("%w: system message on the %v stream", proto.ErrMalformed, i.lane)
	}
	m, err := proto.ReadSystem(body)
	if err != nil {
		return err
	}
	p, uid := i.peer, i.who.UID
	p.post(func(a *assoc.Association, now time.Time) { a.Receive(now, i.id, uid, m, p.reachedBy(uid)) })
	return nil
}

// confirmReceived tells the sender how many of its messages have been read. Only Data calls
// it.
func (i *inbound) confirmReceived() {
	if i.open.Load() && i.got != i.said && i.reply(proto.AppendNumber(nil, proto.KindReceived, i.got)) {
		i.said = i.got
	}
}

// confirmProgress tells the sender that this node still reads, even within a message. The sender can't see that by
// itself, because the network may buffer many seconds of data. Only Data calls it.
func (i *inbound) confirmProgress() {
	i.unsaid = 0
	if !i.open.Load() || i.dead.Load() || !i.lane.CarriesMessages() {
		return
	}
	if now := i.arrival(); now.Sub(i.saidAt) >= progressEvery && i.reply(proto.AppendNumber(nil, proto.KindReceived, i.got)) {
		i.said, i.saidAt = i.got, now
	}
}

// stop stops reading. It tells the sender how many messages were read, and with the
// refusal last why. The sender then closes the connection: if this end did, data in
// flight could keep the sender from reading the answer.
func (i *inbound) stop(last []byte) {
	i.mu.Lock()
	again := i.stopping
	i.dead.Store(true)
	i.stopping, i.last = true, last
	busy := i.busy
	i.mu.Unlock()
	if !busy && !again {
		i.stopped()
	}
}

// stopped sends the last frames of the connection. Nothing more is read.
func (i *inbound) stopped() {
	if i.peer != nil && i.open.Load() {
		i.reply(proto.AppendNumber(nil, proto.KindStopped, i.got))
	}
	i.mu.Lock()
	last := i.last
	i.mu.Unlock()
	i.reply(last)
	if i.lifeline.Load() { // nothing is in flight, so there is no reason to wait for the dialer
		i.closeWritten()
		return
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	if !i.over {
		i.linger = i.node.clock.AfterFunc(i.node.closeTimeout(), i.conn.Close)
	}
}
