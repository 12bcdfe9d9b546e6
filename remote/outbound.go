package remote

import (
	"errors"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/assoc"
	"github.com/troupe-go/troupe/remote/internal/proto"
	"github.com/troupe-go/troupe/remote/internal/queue"
	"github.com/troupe-go/troupe/remote/transport"
)

// outboundHost is what an outbound connection needs of its peer.
type outboundHost interface {
	post(input func(*assoc.Association, time.Time))
	laneUp(o *outbound, who proto.Identity)
	laneDown(o *outbound, err error)
	laneRefused(o *outbound, r proto.Refusal)
	// drained is called once the peer has read everything that was sent on the stream;
	// see pingLast.
	drained(a *assoc.Association, now time.Time, o *outbound)
	// streamEnded is the last call. The peer's association makes it.
	streamEnded(o *outbound)
}

// outbound is a connection that this node dialed, for one queue of a peer. The other
// direction carries the answer to the handshake, and acknowledgements.
type outbound struct {
	host outboundHost
	box  *outbox
	open *openStreams
	kind proto.LaneID

	mu     sync.Mutex
	conn   transport.Conn
	cancel func()
	ended  bool
	greet  []byte // written before what the queue has: the hello, a proof, or the last ping

	pongs    uint64
	lastPong uint64 // number of the pong after which everything was read; 0: the stream stays

	introduction
	class Class // that the secret is for

	frames proto.Splitter // touched by Data only
	tables proto.TableReader
	uid    uint64 // the incarnation that has answered; touched by Data only

	stream queue.Stream
	rest   unwritten
	over   actor.Latch // the stream has ended

	// Only the runner of the peer touches the rest.
	to      uint64 // the incarnation that the stream led to once it was open
	broken  bool   // it ended while it was in use
	settled bool   // the messages on it are accounted for
}

// newOutbound returns a stream for a lane. If secret isn't zero, this node proves itself
// by it.
func newOutbound(host outboundHost, box *outbox, open *openStreams, lane proto.LaneID, secret Secret, class Class) *outbound {
	o := &outbound{host: host, box: box, open: open, kind: lane, class: class, frames: proto.Splitter{Max: proto.SmallFrameMax}}
	o.introduction, o.greet = introduce(box.node, secret, proto.Hello{Lane: lane, To: box.addr})
	return o
}

func (o *outbound) dial() {
	o.box.node.alive.begin()
	cancel := o.box.node.transport.Dial(o.box.addr, o.dialed)
	o.mu.Lock()
	o.cancel = cancel
	ended := o.ended
	o.mu.Unlock()
	if ended {
		cancel()
	}
}

func (o *outbound) dialed(conn transport.Conn, err error) {
	if err != nil {
		o.host.laneDown(o, err)
		o.host.post(func(*assoc.Association, time.Time) { o.host.streamEnded(o) })
		return
	}
	o.mu.Lock()
	ended := o.ended
	o.conn = conn
	o.stream.Use(conn)
	o.mu.Unlock()
	o.open.add(o)
	conn.Start(o)
	if ended {
		conn.Close()
		return
	}
	conn.Flush()
}

// close ends the connection, or the attempt.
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
	o.box.instruments.sentBytes.Add(uint64(size))
	if o.stream.IsOpened() {
		o.box.noteMoved(o.kind)
	}
	return pieces
}

// take returns all that waits to be written.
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
	return o.box.lanes[o.kind].Take(&o.stream)
}

func (o *outbound) Data(b []byte) {
	err := o.frames.Feed(b, o.frame)
	if err == nil {
		return
	}
	if no, ok := errors.AsType[*acceptorRefusal](err); ok {
		o.host.laneRefused(o, no.why)
	} else {
		o.host.laneDown(o, err)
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
		o.host.post(func(a *assoc.Association, now time.Time) {
			if kind == proto.KindPong {
				o.pong(a, now)
				return
			}
			a.Acked(now, o.uid, n, kind == proto.KindNack)
		})
	case proto.KindReceived, proto.KindStopped:
		n, err := proto.ReadNumber(body)
		if err == nil {
			o.box.noteMoved(o.kind)
			o.stream.Confirm(n, kind == proto.KindStopped)
		}
		return err
	case proto.KindCredit:
		return o.credit(body)
	case proto.KindTable:
		return o.table(body)
	case proto.KindGoodbyeAck:
		o.host.post(func(a *assoc.Association, now time.Time) { a.GoodbyeAcked(now, o.kind) })
	case proto.KindRefusal:
		return o.refused(body)
	}
	return nil // a newer version sends it
}

// table reads a part of a table of indexes, and uses the table once it is complete.
func (o *outbound) table(body []byte) error {
	t, err := o.tables.Frame(body)
	if l, ok := o.box.lanes[o.kind].(*queue.Lane); ok && t != nil {
		l.Adopt(&o.stream, t)
	}
	return err
}

// credit lets more of the large messages go out.
func (o *outbound) credit(body []byte) error {
	n, err := proto.ReadNumber(body)
	if l, ok := o.box.lanes[o.kind].(*queue.Large); ok && err == nil {
		l.Grant(&o.stream, n)
	}
	return err
}

// answer reads the peer's side of the handshake, from the answer to the hello until the
// peer has let this node in or refused it.
func (o *outbound) answer(kind proto.Kind, body []byte) error {
	who, proof, err := o.next(o.conn, kind, body)
	switch {
	case err != nil:
		return err
	case who != nil:
		o.uid = who.UID
		o.host.laneUp(o, *who)
	default:
		o.mu.Lock()
		o.greet = proof
		o.mu.Unlock()
		o.conn.Flush()
	}
	return nil
}

func (o *outbound) Closed(err error) {
	if err == nil {
		err = errNoMore
	}
	o.open.remove(o)
	o.host.laneDown(o, err)
	o.host.post(func(*assoc.Association, time.Time) { o.host.streamEnded(o) })
}

// pong takes the answer to a ping. Only the runner of the peer calls it.
func (o *outbound) pong(a *assoc.Association, now time.Time) {
	a.Pong(now, o.uid, o.kind)
	o.mu.Lock()
	o.pongs++
	pongs, last := o.pongs, o.pongs == o.lastPong
	o.mu.Unlock()
	if o.kind != proto.LaneProbe {
		o.box.lanes[o.kind].Answered(&o.stream, pongs)
	}
	if last {
		o.host.drained(a, now, o)
	}
}

// pingLast writes a ping behind everything that the transport has taken, for the
// incarnation uid. Its answer is the pong with that number: everything before it has been
// read.
func (o *outbound) pingLast(uid, pong uint64) {
	o.mu.Lock()
	o.greet, o.lastPong = proto.AppendNumber(nil, proto.KindPing, uid), pong
	o.mu.Unlock()
	o.conn.Flush()
}

// settle accounts for the messages on a stream that has ended. Those that the other end
// has not read are lost; if it could not say how many it has read, those that were written are in doubt.
func (o *outbound) settle() {
	missing, certain := o.stream.Missing()
	if o.settled || missing == 0 && !o.broken {
		return
	}
	o.settled = true
	b := o.box
	lost := ConnectionLost{Addr: b.addr, UID: o.to, Control: o.kind == proto.LaneControl}
	lost.Lost = missing
	if !certain {
		lost.Lost = min(missing, o.rest.discard())
	}
	lost.InDoubt = missing - lost.Lost
	b.instruments.dropMany(actor.DropConnectionLost, lost.Lost)
	b.node.port.Lost(lost.Lost)
	b.instruments.inDoubt.Add(lost.InDoubt)
	if b.node.closing.Load() && lost.Lost > 0 { // no subscriber is left for the event
		b.node.log().Warn().Str("peer", b.addr).Uint64("lost", lost.Lost).Uint64("inDoubt", lost.InDoubt).
			Msg("this node stops, and the other node hasn't taken its last messages")
	}
	b.node.sys.Publish(lost)
}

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
