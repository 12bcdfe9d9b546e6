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
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/recycle"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/queue"
	"github.com/troupe-go/troupe/remote/transport"
)

// inbound is a connection that a peer has dialed to send messages to this node. It implements
// transport.Handler. The handshake determines the peer's identity and permissions for the lifetime
// of the connection.
type inbound struct {
	id    uint64
	owner inboundOwner
	host  string      // remote host, for the per-host limit on handshakes
	timer actor.Timer // closes the connection if the handshake times out
	replyStream
	greeting greeting

	lifeline atomic.Bool // set if the connection carries no messages, and only reveals the peer's death by closing
	open     atomic.Bool // set once this node has accepted the handshake
	welcomed atomic.Bool // set once a lane's welcome is queued, so that other replies may follow it
	dead     atomic.Bool // set once further input is to be ignored

	mu sync.Mutex
	// busy counts the running call of Data, if any, and the batches that the decoders haven't
	// delivered yet.
	busy int
	// successors are newer connections that replace this one. Their handshakes wait until this
	// connection has delivered everything that it has read.
	successors []*inbound
	stopping   bool   // set once inbound.stop has been called to stop reading
	last       []byte // refusal frame to send last, after reading has stopped
	linger     actor.Timer
	over       bool

	// frames splits the input into frames. This field and those below it are only used by Data,
	// except that other goroutines may read who, class, lane, setupTypes and decoders once the
	// dialer's hello has been handled.
	frames proto.Splitter
	// unlimited is set once the handshake's small frame limit has been raised to Config.FrameMax.
	unlimited bool
	// said is the number of messages read, as this node last acknowledged it to the sending node.
	said uint64
	// unconfirmedBytes counts the bytes read since this node last checked whether to send a
	// progress acknowledgement to the sending node.
	unconfirmedBytes int
	confirmedAt      time.Time // when the last progress acknowledgement was sent to the peer
	delivery
	decoders *decoders // nil if this connection decodes all messages on its own goroutine
	parts    parts
	pacer    queue.ReadPacer // decides when the reader of ordinary messages pauses
	skipped  int             // number of frames ignored because their kind is unknown
	deadline frameDeadline
	// setupTypes is the fingerprint of the dialer's types after its setup, or 0 if it has sent none.
	setupTypes uint64
}

// receivedEvery is the number of messages after which the sender is told how many have
// been read.
const receivedEvery = 4096

// While data keeps arriving, this node confirms its progress to the sender. Between two such
// confirmations, at least progressEvery passes and at least progressBytes are read.
const (
	progressEvery = 100 * time.Millisecond
	progressBytes = 8 << 10
)

// inboundOwner is the interface through which an inbound connection calls the acceptor.
type inboundOwner interface {
	// peerAt returns the peer at addr, creating it if necessary. It returns false if the limit on
	// peers is reached.
	peerAt(addr string, class Class) (*peer, bool)
	// welcome completes the handshake of the inbound connection with the id conn.
	welcome(conn uint64)
	// allowLifeline closes the earlier lifelines of i's dialer. It returns false if there are too
	// many lifelines to accept i.
	allowLifeline(i *inbound) bool
	// closed unregisters a connection that has closed.
	closed(i *inbound)
}

func newInbound(n *node, owner inboundOwner, large *budget, id uint64, conn transport.Conn) *inbound {
	i := &inbound{id: id, owner: owner, host: hostOf(conn.Peer()), frames: proto.Splitter{Max: proto.SmallFrameMax}}
	i.conn = conn
	i.greeting.node, i.greeting.conn = n, conn
	i.node, i.from = n, conn.Peer()
	i.parts.node, i.parts.budget, i.parts.conn, i.parts.back, i.parts.stalled = n, large, id, &i.replyStream, i.stalled
	return i
}

// hostOf returns the host part of addr, or all of addr if it has no port.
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
	// Frames stay small until the handshake is complete, so that an unauthenticated peer can't make
	// this node buffer much.
	if !i.unlimited && i.open.Load() {
		i.unlimited = true
		i.frames.Max = i.node.cfg.FrameMax
	}
	i.refusing = i.lane.CarriesMessages() && i.node.overload.refusing.Load()
	i.arrived = time.Time{}
	i.decoders.beginRead()
	i.read(b, len(b))
}

// read processes the frames in b. b is the unprocessed remainder of a Data call that delivered size
// bytes.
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

// interrupted is called from a deferred function if the goroutine exits or panics while it
// processes b. If a decoder has called runtime.Goexit, interrupted processes the rest of b, so that
// only one message is lost. In any other case the state is unknown, so it closes the connection.
func (i *inbound) interrupted(b []byte, size int) {
	exit := i.exit
	i.exit = nil
	switch {
	case exit == nil:
		i.decoders.endSeries()
		i.kill()
	case exit.fatal != nil:
		i.finishPiece(size, exit.fatal)
	default:
		i.read(i.frames.Unread(b), size)
	}
}

// finishPiece completes a Data call of size bytes: it delivers the batched messages, updates the
// statistics, and sends the confirmations that are due. If err reports bad input, it closes the
// connection.
func (i *inbound) finishPiece(size int, err error) {
	// Deliver before publishing the position. A Terminated that waits for this position would
	// otherwise overtake the batched messages.
	i.flushBatch()
	i.decoders.endSeries()
	if !i.decoders.isActive() { // otherwise batchDone publishes the position
		i.flushPosition(i.got)
	}
	i.count(size)
	if i.got-i.said >= receivedEvery {
		i.confirmReceived()
	}
	i.unconfirmedBytes += size
	if i.unconfirmedBytes >= progressBytes {
		i.confirmProgress()
	}
	switch {
	case err == nil && i.unlimited:
		i.deadline.note(i.node.clock, i.frames.Incomplete(), i.node.cfg.FrameTimeout, i.late)
	case err != nil && !errors.Is(err, errNoMore):
		i.bad(err, wire.Printable(i.who.Addr))
	}
}

// feedOrdinary processes bytes from a connection for ordinary messages. It uses the read pacer, so
// that the receivers' replies are written in batches.
func (i *inbound) feedOrdinary(b []byte) error {
	before := i.got
	i.pacer.Begin()
	defer i.pacer.End()
	err := i.frames.Feed(b, i.frame)
	i.pacer.Arrived(i.got - before)
	if !i.decoders.isActive() {
		i.pause()
	}
	return err
}

// pause lets the receivers run, and writes their replies. While the decoders deliver the messages,
// the receivers run on other processors, so the reader doesn't pause.
func (i *inbound) pause() { i.pacer.Pause(i.got, i.yield) }

// yield delivers the messages read so far, and lets the receivers run.
func (i *inbound) yield() {
	i.flushBatch()
	if c, ok := i.conn.(transport.YieldingConn); ok {
		c.Yield()
	}
}

// count adds the given number of received bytes, and the messages delivered since the last call, to
// the peer's statistics.
func (i *inbound) count(bytes int) {
	if i.peer == nil {
		return // the dialer hasn't authenticated yet
	}
	i.peer.instruments.receivedBytes.Add(uint64(bytes))
	i.countDelivered()
}

// late closes the connection because a frame wasn't completed within Config.FrameTimeout.
func (i *inbound) late() { i.bad(errFrameLate, "") }

// bad counts and logs the invalid input that err describes, and closes the connection.
func (i *inbound) bad(err error, peer string) {
	if i.dead.Load() {
		return
	}
	i.node.stats.badInput.Add(1)
	i.node.logUntrusted().Str("from", i.conn.Peer()).Str("peer", peer).Err(err).Msg("connection closed: bad input")
	i.kill()
}

// enter marks a call of Data as running. It returns false if the connection's input is to be
// ignored.
func (i *inbound) enter() bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.dead.Load() {
		return false
	}
	i.busy++
	return true
}

// batchBegun, batchDone and batchFailed implement batchOwner.
func (i *inbound) batchBegun() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.busy++
}

func (i *inbound) batchDone(position uint64) {
	i.flushPosition(position)
	i.leave()
}

func (i *inbound) batchFailed(err error) { i.bad(err, wire.Printable(i.who.Addr)) }

// leave marks a call of Data or a batch as finished. If that was the last one, it performs the work
// that had to wait: a requested stop, the unregistration of the closed connection, and the
// handshakes of replacement connections.
func (i *inbound) leave() {
	i.mu.Lock()
	i.busy--
	if i.busy > 0 {
		i.mu.Unlock()
		return
	}
	successors, stopping, over := i.successors, i.stopping, i.over
	i.successors = nil
	i.mu.Unlock()
	if over {
		i.owner.closed(i)
	} else if stopping {
		i.stopped()
	}
	for _, next := range successors {
		i.owner.welcome(next.id)
	}
}

// replace closes i in favour of a newer connection, by. It reports whether the new connection may
// complete its handshake immediately. If not, i is still delivering messages, and completes that
// handshake afterwards.
func (i *inbound) replace(by *inbound) bool {
	i.mu.Lock()
	i.dead.Store(true)
	done := i.busy == 0
	if !done {
		i.successors = append(i.successors, by)
	}
	i.mu.Unlock()
	i.conn.Close()
	return done
}

// kill closes the connection immediately, without notifying the dialer.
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
	// Deliver the batch before any protocol frame is handled. The answer to a ping or goodbye
	// promises that all earlier messages have been delivered.
	i.decoders.barrier()
	i.flushBatch()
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
		i.flushPosition(i.got)
		i.confirmReceived()
		i.peer.post(func(a *assoc.Association, now time.Time) { a.Goodbye(now, i.id, i.who.UID, i.lane) })
	default:
		return i.skip(kind)
	}
	return nil
}

// message handles the body of a message frame. If it is time to do so, it first lets the receivers
// of earlier messages run, and offers the dialer a new table of name indexes.
func (i *inbound) message(body []byte) error {
	if i.pacer.PauseDue(i.got) && !i.decoders.isActive() && i.lane.Stream() == proto.StreamOrdinary {
		i.pause()
	}
	if i.indexes.isDue() {
		if table := i.indexes.offer(); table != nil && !i.reply(table) {
			i.indexes.withdraw()
		}
	}
	if i.decoders != nil {
		return i.decoders.message(body)
	}
	return i.delivery.message(body)
}

// part handles one part of a large message, and delivers the message when its last part has
// arrived.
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
		if len(message) >= proto.RecycledFrom && i.recycles(message) {
			recycle.Put(message)
		}
	}
	return err
}

// stalled closes the connection because the rest of a large message isn't arriving.
func (i *inbound) stalled() {
	i.node.log().Warn().Str("peer", wire.Printable(i.who.Addr)).Stringer("for", stalledAfter).Msg("connection closed: a large message has stalled")
	i.kill()
}

// maxSkipped limits the frames of unknown kinds on a connection.
const maxSkipped = 1000

// skip ignores a frame of an unknown kind, which a newer version may send. It returns an error
// after more than maxSkipped such frames on the connection. Two nodes agree on a protocol version
// that both understand, so a correct peer doesn't send that many.
func (i *inbound) skip(kind proto.Kind) error {
	i.node.stats.skipped.Add(1)
	i.skipped++
	if i.skipped > maxSkipped {
		return fmt.Errorf("%w: more than %d of unknown kinds, the last of kind %d", proto.ErrMalformed, maxSkipped, kind)
	}
	return nil
}

// number handles the three kinds of frame whose only field is a number, n. A position frame sets
// the count of the lane's messages to n. A table confirmation activates version n of the name
// table. A ping is answered if n is this node's uid.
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

// otherClass returns the refusal for a dialer that claims to be an incarnation which has already
// connected with a more privileged class.
func (n *node) otherClass() proto.Refusal {
	return proto.Refusal{Code: proto.RefusedName, UID: n.self.UID, Text: "this address belongs to a node of another class"}
}

// refuseDialer sends the refusal t to an unauthenticated dialer, and returns errNoMore. It logs
// each combination of dialer and reason only once.
func (i *inbound) refuseDialer(t *dialerRefusal) error {
	if t.routine {
		i.refuse(t.why)
		return errNoMore
	}
	i.node.stats.refused.Add(1)
	peer, no := wire.Printable(t.who.Addr), t.why
	i.node.warnOnce("refused "+peer+" "+wire.Printable(no.Text), func() {
		why := cmp.Or(t.note, no.Text)
		i.node.logUntrusted().Str("from", i.conn.Peer()).Str("peer", peer).Msg("connection refused: " + why)
		i.node.sys.Publish(component.ConnectionRefused{Peer: peer, Why: wire.Printable(why)})
	})
	if len(i.node.currentSecrets()) > 0 {
		no = no.Redacted()
	}
	i.refuse(no)
	return errNoMore
}

// greet handles a frame that arrives before the dialer has been authenticated.
func (i *inbound) greet(kind proto.Kind, body []byte) error {
	if i.lifeline.Load() {
		return fmt.Errorf("%w: kind %d on a lifeline", proto.ErrMalformed, kind)
	}
	h, challenge, err := i.greeting.next(&i.frames, kind, body)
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
	return i.requestWelcome(h)
}

// acceptLifeline accepts or declines the request in h to use this connection as a lifeline: an idle
// connection whose orderly close by the operating system proves to the peer that this process has
// exited.
//
// A running process must not give that signal by accident. The transport therefore resets an
// accepted lifeline whenever the program closes it, so code that closes connections needs no
// special case.
func (i *inbound) acceptLifeline(h *proto.Hello) error {
	n := i.node
	i.who, i.lane, i.class = h.From, h.Lane, i.greeting.classOf()
	if !n.acceptsLifelines.Load() || h.Lifeline != n.self.UID || i.class != Member || !i.owner.allowLifeline(i) {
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

// isLane reports whether the connection has completed its handshake and belongs to an association,
// as opposed to being a lifeline.
func (i *inbound) isLane() bool { return i.open.Load() && !i.lifeline.Load() }

// requestWelcome passes the authenticated hello h to the dialer's association, which decides
// whether to accept the connection. It refuses the dialer itself if there are too many peers, if
// the dialer's class conflicts with an earlier connection, or if the dialer is throttled.
func (i *inbound) requestWelcome(h *proto.Hello) error {
	i.class = i.greeting.classOf()
	i.scope, i.frames.Recycles = i.node.scopeFor(i.class), i.class == Member
	p, ok := i.owner.peerAt(h.From.Addr, i.class)
	if !ok {
		i.refuse(proto.Refusal{Code: proto.RefusedBusy, UID: i.node.self.UID, Text: "too many peers"})
		return errNoMore
	}
	if p.lastAccepted.Load().forbids(h.From.UID, i.class) {
		return i.refuseDialer(&dialerRefusal{who: h.From, why: i.node.otherClass()})
	}
	if p.undecodable.isThrottled(i.node.clock.Now(), h.From.UID, h.Lane) {
		i.refuse(proto.Refusal{Code: proto.RefusedBusy, UID: i.node.self.UID, Text: errUndecodableRate.Error()})
		return errNoMore
	}
	i.setupTypes = h.Types
	i.who, i.lane, i.peer, i.pacer = h.From, h.Lane, p, p.flow.Reader()
	if i.lane.Stream() == proto.StreamOrdinary {
		i.indexes.tally = proto.NewTally(proto.TableMax)
		i.decoders = newDecoders(&i.delivery, i)
	}
	p.post(func(a *assoc.Association, now time.Time) { a.Incoming(now, i.id, h.From) })
	return nil
}

// welcome completes the handshake by sending the welcome frame. From then on, the connection
// accepts messages.
func (i *inbound) welcome() {
	i.timer.Stop()
	i.open.Store(true)
	i.reply(proto.Seal(proto.AppendWelcome(nil, proto.Welcome{
		Version: i.who.Capabilities.Version, From: i.node.self, Features: i.who.Capabilities.Features, LargeMax: i.node.self.Capabilities.LargeMax,
	}), i.greeting.session.Load()))
}

// exchangeTypes is called after the welcome of a lane. It sends this node's fingerprint, and
// compares the one from the dialer's hello.
func (i *inbound) exchangeTypes() {
	// The flag is set before the fingerprint is read, and announceTypes does the reverse. So at
	// least one of the two sends it, even if they run concurrently.
	i.welcomed.Store(true)
	i.replyTypes()
	if i.setupTypes != 0 {
		i.peer.learnTypes(i.who.UID, i.setupTypes)
	}
}

func (i *inbound) replyTypes() {
	if fingerprint := i.node.setupTypes.Load(); fingerprint != 0 {
		i.reply(proto.AppendNumber(nil, proto.KindTypes, fingerprint))
	}
}

// refuse sends the refusal r to the dialer, and then shuts the connection down.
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
	delivering := i.busy > 0
	if i.linger != nil {
		i.linger.Stop()
	}
	i.mu.Unlock()
	i.deadline.end()
	i.parts.release(true)
	if !delivering { // otherwise a replacement must still find this connection, and wait for it
		i.owner.closed(i)
	}
}

// finish stops reading, and closes the connection once the queued replies are written.
func (i *inbound) finish() {
	i.dead.Store(true)
	i.closeWritten()
}

// flushPosition records in i.peer that n user messages of this connection's lane have been
// delivered, so that system messages which must not overtake them can be delivered too. It skips an
// incarnation that is gone, because the peer may already be counting for the next one.
func (i *inbound) flushPosition(n uint64) {
	if i.lane.CarriesMessages() && i.open.Load() && !i.decoders.isAbandoned() {
		i.peer.arrived(i.who.UID, i.lane, n)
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

// confirmProgress tells the sender that this node is still reading, even in the middle of a
// message. The sender can't infer that from its writes, because the network may buffer many seconds
// of data. Only Data calls it.
func (i *inbound) confirmProgress() {
	i.unconfirmedBytes = 0
	if !i.open.Load() || i.dead.Load() || !i.lane.CarriesMessages() {
		return
	}
	if now := i.arrival(); now.Sub(i.confirmedAt) >= progressEvery && i.reply(proto.AppendNumber(nil, proto.KindReceived, i.got)) {
		i.said, i.confirmedAt = i.got, now
	}
}

// stop stops reading, and sends the dialer the number of messages read, followed by the refusal
// frame last. It leaves closing to the dialer: if this node closed the connection with data still
// in flight, the dialer might never read those two frames.
func (i *inbound) stop(last []byte) {
	i.mu.Lock()
	again := i.stopping
	i.dead.Store(true)
	i.stopping, i.last = true, last
	busy := i.busy > 0
	i.mu.Unlock()
	if !busy && !again {
		i.stopped()
	}
}

// stopped sends the final message count and the refusal frame, after reading has stopped. It closes
// the connection if the dialer doesn't do so in time.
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
