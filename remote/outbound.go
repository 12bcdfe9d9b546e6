package remote

import (
	"errors"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/queue"
	"github.com/troupe-go/troupe/remote/transport"
)

// outboundOwner is the interface through which an outbound connection reports to the peer value that
// owns it.
type outboundOwner interface {
	post(input func(*assoc.Association, time.Time))
	laneUp(o *outbound, who proto.Identity)
	laneDown(o *outbound, err error)
	laneRefused(o *outbound, r proto.Refusal)
	learnTypes(uid, fingerprint uint64)
	// drained is called when the remote node has answered the final ping on o, and so has read
	// everything that was sent on o.
	drained(a *assoc.Association, now time.Time, o *outbound)
	// streamEnded is called after o has closed or failed to connect. It is the last call for o, and
	// runs as an input passed to post.
	streamEnded(o *outbound)
}

// outbound is a connection that this node has dialed in order to send the frames of one send queue
// to a peer. It implements transport.Handler. The peer only sends back handshake frames and
// acknowledgements.
type outbound struct {
	owner  outboundOwner
	queues *sendQueues
	open   *openStreams
	kind   proto.LaneID

	mu     sync.Mutex
	conn   transport.Conn
	cancel func()
	ended  bool
	// greet holds a frame to write before any queued frames: a handshake frame, or the last ping
	// before the connection is closed.
	greet []byte

	pongs uint64
	// lastPong is the ordinal of the pong that will answer the final ping on this connection. It is
	// 0 unless the connection is being drained.
	lastPong uint64

	introduction
	class Class // access class of the secret used in the handshake

	frames proto.Splitter // splits the peer's replies into frames; only Data uses it
	tables proto.TableReader
	uid    uint64 // peer's incarnation, after the handshake; only Data uses it

	stream queue.Stream
	rest   unwritten
	over   actor.Latch // opens when the connection has closed or the dial has failed

	// to is the uid of the peer's incarnation at the other end of the connection. This field and
	// those below it are only used within peer.run, and need no lock.
	to      uint64 // peer's incarnation, set when the lane opens
	broken  bool   // set if the connection failed after it had opened
	settled bool   // set once the connection's lost messages have been reported
}

// newOutbound returns a connection for lane that hasn't been dialed yet. Unless secret is zero,
// this node authenticates with it; class is the access class of that secret.
func newOutbound(owner outboundOwner, queues *sendQueues, open *openStreams, lane proto.LaneID, secret Secret, class Class) *outbound {
	o := &outbound{owner: owner, queues: queues, open: open, kind: lane, class: class, frames: proto.Splitter{Max: proto.SmallFrameMax}}
	o.introduction, o.greet = introduce(queues.node, secret, proto.Hello{Lane: lane, To: queues.addr})
	return o
}

func (o *outbound) dial() {
	o.queues.node.alive.begin()
	cancel := o.queues.node.transport.Dial(o.queues.addr, o.dialed)
	o.mu.Lock()
	o.cancel = cancel
	ended := o.ended
	o.mu.Unlock()
	// close may have run before cancel was stored, and then couldn't cancel the dial.
	if ended {
		cancel()
	}
}

func (o *outbound) dialed(conn transport.Conn, err error) {
	if err == nil {
		err = o.queues.node.admitConn(conn)
	}
	if err != nil {
		o.owner.laneDown(o, err)
		o.owner.post(func(*assoc.Association, time.Time) { o.owner.streamEnded(o) })
		return
	}
	o.mu.Lock()
	ended := o.ended
	o.conn = conn
	o.stream.Use(conn)
	o.mu.Unlock()
	o.open.add(o)
	o.queues.node.startConn(conn, o, &o.layer)
	if ended {
		conn.Close()
		return
	}
	conn.Flush()
}

// close closes the connection, or cancels the dial if it is still in progress.
func (o *outbound) close() {
	o.mu.Lock()
	o.ended = true
	conn, cancel := o.conn, o.cancel
	o.mu.Unlock()
	if conn != nil {
		conn.Close()
	} else if cancel != nil {
		cancel()
	}
}

func (o *outbound) Outgoing() [][]byte {
	pieces, size := o.rest.next(o.take)
	if size == 0 {
		return nil
	}
	o.queues.instruments.sentBytes.Add(uint64(size))
	if o.stream.IsOpened() {
		o.queues.noteMoved(o.kind)
	}
	return pieces
}

// take removes and returns the next frames to write: a pending handshake frame or final ping, or
// else frames from the send queue.
func (o *outbound) take() [][]byte {
	o.mu.Lock()
	greet := o.greet
	o.greet = nil
	o.mu.Unlock()
	switch {
	case greet != nil:
		return [][]byte{greet}
	case o.kind == proto.LaneProbe:
		return nil
	}
	return o.queues.lanes[o.kind].Take(&o.stream)
}

func (o *outbound) Data(b []byte) {
	err := o.frames.Feed(b, o.frame)
	if err == nil {
		return
	}
	if no, ok := errors.AsType[*acceptorRefusal](err); ok {
		o.owner.laneRefused(o, no.why)
	} else {
		o.owner.laneDown(o, err)
	}
	o.close()
}

func (o *outbound) frame(b []byte) error {
	kind, body := proto.Kind(b[0]), b[1:]
	if o.uid == 0 {
		return o.answer(kind, body)
	}
	switch kind {
	case proto.KindAck, proto.KindNack, proto.KindPong:
		n, err := proto.ReadNumber(body)
		if err != nil {
			return err
		}
		o.owner.post(func(a *assoc.Association, now time.Time) {
			if kind == proto.KindPong {
				o.pong(a, now)
				return
			}
			a.Acked(now, o.uid, n, kind == proto.KindNack)
		})
	case proto.KindReceived, proto.KindStopped:
		n, err := proto.ReadNumber(body)
		if err == nil {
			o.queues.noteMoved(o.kind)
			o.stream.Confirm(n, kind == proto.KindStopped)
		}
		return err
	case proto.KindTypes:
		fingerprint, err := proto.ReadNumber(body)
		if err == nil {
			o.owner.learnTypes(o.uid, fingerprint)
		}
		return err
	case proto.KindCredit:
		return o.credit(body)
	case proto.KindTable:
		return o.table(body)
	case proto.KindGoodbyeAck:
		o.owner.post(func(a *assoc.Association, now time.Time) { a.GoodbyeAcked(now, o.kind) })
	case proto.KindRefusal:
		return o.refused(body)
	}
	return nil // ignore kinds of frames that a newer release has added
}

// table handles one frame of a name table that the peer offers. Once the table is complete,
// outgoing messages use its indexes instead of names.
func (o *outbound) table(body []byte) error {
	t, err := o.tables.Frame(body)
	if l, ok := o.queues.lanes[o.kind].(*queue.Lane); ok && t != nil {
		l.Adopt(&o.stream, t)
	}
	return err
}

// credit handles a flow-control frame with which the peer allows more bytes of large messages to be
// sent.
func (o *outbound) credit(body []byte) error {
	n, err := proto.ReadNumber(body)
	if l, ok := o.queues.lanes[o.kind].(*queue.Large); ok && err == nil {
		l.Grant(&o.stream, n)
	}
	return err
}

// answer handles a handshake frame from the peer. It answers a challenge, or reports the completed
// handshake to o.owner. A refusal is returned as an error.
func (o *outbound) answer(kind proto.Kind, body []byte) error {
	who, err := o.next(o.conn, &o.frames, kind, body, o.sendProof)
	if who != nil {
		o.uid = who.UID
		o.owner.laneUp(o, *who)
	}
	return err
}

func (o *outbound) sendProof(frame []byte) {
	o.mu.Lock()
	o.greet = frame
	o.mu.Unlock()
	o.conn.Flush()
}

func (o *outbound) Closed(err error) {
	if err == nil {
		err = errNoMore
	}
	o.open.remove(o)
	o.owner.laneDown(o, err)
	o.owner.post(func(*assoc.Association, time.Time) { o.owner.streamEnded(o) })
}

// pong handles the peer's answer to a ping on this connection. It is only called within peer.run.
func (o *outbound) pong(a *assoc.Association, now time.Time) {
	a.Pong(now, o.uid, o.kind)
	o.mu.Lock()
	o.pongs++
	pongs, last := o.pongs, o.pongs == o.lastPong
	o.mu.Unlock()
	if o.kind != proto.LaneProbe {
		o.queues.lanes[o.kind].Answered(&o.stream, pongs)
	}
	if last {
		o.owner.drained(a, now, o)
	}
}

// pingLast writes a final ping for the incarnation uid, after all frames that have left the send
// queue. pong is the ordinal of the expected answer on this connection. That answer proves that the
// peer has read everything.
func (o *outbound) pingLast(uid, pong uint64) {
	o.mu.Lock()
	o.greet, o.lastPong = proto.AppendNumber(nil, proto.KindPing, uid), pong
	o.mu.Unlock()
	o.conn.Flush()
}

// settle counts the messages whose receipt the peer hadn't confirmed when the connection closed,
// and publishes ConnectionLost. If the peer has reported the final number of messages that it
// received, all unconfirmed messages count as lost. Without that report, a message that was passed
// to the transport may have arrived, so it counts as in doubt.
func (o *outbound) settle() {
	missing, certain := o.stream.Missing()
	if o.settled || missing == 0 && !o.broken {
		return
	}
	o.settled = true
	b := o.queues
	lost := ConnectionLost{Addr: b.addr, UID: o.to, Control: o.kind == proto.LaneControl}
	lost.Lost = missing
	if !certain {
		lost.Lost = min(missing, o.rest.discard())
	}
	lost.InDoubt = missing - lost.Lost
	b.instruments.dropMany(actor.DropConnectionLost, lost.Lost)
	access.Port.Lost(b.node.sys, lost.Lost)
	b.instruments.inDoubt.Add(lost.InDoubt)
	if b.node.closing.Load() && lost.Lost > 0 { // no subscriber is left for the event
		b.node.log().Warn().Str("peer", b.addr).Uint64("lost", lost.Lost).Uint64("inDoubt", lost.InDoubt).
			Msg("this node stops, and the other node hasn't taken its last messages")
	}
	b.node.sys.Publish(lost)
}

// openStreams lists a peer's newest outbound connection for each lane, so that certificates can be
// revalidated from any goroutine.
type openStreams struct {
	mu  sync.Mutex
	all [proto.LaneMax]*outbound
}

func (s *openStreams) add(o *outbound) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all[o.kind] = o
}

func (s *openStreams) remove(o *outbound) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all[o.kind] == o {
		s.all[o.kind] = nil
	}
}

func (s *openStreams) list() []*outbound {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []*outbound
	for _, o := range s.all {
		if o != nil {
			all = append(all, o)
		}
	}
	return all
}
