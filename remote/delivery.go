package remote

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/handle"
	"github.com/troupe-go/troupe/internal/base/recycle"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// delivery decodes the messages of one inbound connection, and passes them to their receivers. It
// has no lock, because the connection's reader and each of its decoders have their own.
//
// A frame identifies its receiver, sender and message type either by name or by an index into a
// table of frequent names. delivery resolves and checks each name when it first occurs, and caches
// the result. Only names that have passed this check are assigned an index.
type delivery struct {
	node  *node
	peer  *peer  // the node that dialed; nil until it has authenticated
	from  string // network address of the connection's remote end
	who   proto.Identity
	class Class
	scope codec.Scope // scope for decoding, with the permissions that the peer lacks
	lane  proto.LaneID
	// got is the number of messages that have arrived on this lane, including on its earlier
	// connections.
	got      uint64
	refusing bool // set while low memory makes this node refuse new work
	// arrived is the arrival time of the bytes that are being decoded. It is zero until it is first
	// needed.
	arrived time.Time

	receivers names[*receiver]
	senders   names[actor.PID]
	types     names[*codec.Decoding]
	indexes   indexes
	batch     handle.Batch // messages for a local actor that flushBatch will deliver
	key       []byte       // reusable buffer for building cache keys
	ask       receiver     // reusable receiver value for messages addressed to asks
	// links holds preallocated link values, which are allocated in batches to save time. Each
	// incoming ask uses one of them for the ref through which its reply is sent.
	links []link

	delivered uint64 // delivered messages not yet added to the peer's statistics
	sampling  sampling
	// exit is non-nil after a user's decoder or tracer has called runtime.Goexit on the goroutine
	// that reads the connection. It lets deferred code process the remaining input.
	exit *decoderExit
}

// forDecoder returns a delivery for the same connection with empty caches. It only reads fields that
// are constant after the handshake, so any goroutine may call it.
func (d *delivery) forDecoder() *delivery {
	return &delivery{node: d.node, peer: d.peer, from: d.from, who: d.who, class: d.class, scope: d.node.scopeFor(d.class), lane: d.lane}
}

// decoderExit records that a decoder or a tracer has called runtime.Goexit, and that the message in
// question has already been delivered or dropped.
type decoderExit struct {
	fatal error // reason to close the connection; nil to continue reading
}

// rejection is an error that turns an incoming message into a dead letter. Other delivery errors
// close the connection.
type rejection struct {
	reason actor.DropReason
	cause  error
	uid    uint64 // incarnation that the message addresses; 0 for the current one
	fatal  error  // reason to close the connection as well; usually nil
}

func (r *rejection) Error() string { return r.cause.Error() }

var (
	errIncarnation = errors.New("the ref is of another incarnation of that node; look the actor up again")
	errForged      = errors.New("the message names a sender that the other node can't speak for")
	errDecoderExit = fmt.Errorf("%w: the decoder called runtime.Goexit, as testing.T.FailNow does; return an error instead", codec.ErrMalformed)
	errMemory      = errors.New("that node is short of memory; see Config.MemoryMax")
)

// message parses the body of a message frame, decompresses it if necessary, and delivers the
// message. If it returns an error, the connection must be closed.
func (d *delivery) message(body []byte) error {
	var m proto.Message
	if err := m.Read(body); err != nil {
		return err
	}
	d.got++
	switch {
	case m.Flags&proto.BodyS2 != 0:
		return d.deliverCompressed(&m)
	case len(body) >= borrowedFrom && d.recycles(body):
		return d.deliverBorrowed(&m)
	}
	return d.deliver(&m)
}

// borrowedFrom is the size from which the body of a message frame may be in a recycled buffer. The
// body lacks the frame's first byte.
const borrowedFrom = proto.RecycledFrom - 1

// recycles reports whether a buffer that was allocated for b is recycled after its message has been
// delivered. Recycling can cost a second copy of b; see deliverBorrowed. A peer that isn't trusted
// must not be able to cause that, so its buffers are left to the garbage collector.
func (d *delivery) recycles(b []byte) bool { return d.class == Member && len(b) <= recycle.SizeMax }

// deliverCompressed is like deliver for a message whose body is compressed.
func (d *delivery) deliverCompressed(m *proto.Message) (err error) {
	if m.Body, err = d.unpack(m.Body); err != nil {
		return err
	}
	if !d.recycles(m.Body) {
		return d.deliver(m)
	}
	err = d.deliverBorrowed(m)
	recycle.Put(m.Body)
	return err
}

// deliverBorrowed is like deliver for a message whose buffer is going to be recycled. Decoders must
// not keep their input, but one that does would silently corrupt its message, so it gets a copy.
func (d *delivery) deliverBorrowed(m *proto.Message) error {
	usual := d.scope
	defer func() { d.scope = usual }() // deferred, because a decoder may call runtime.Goexit
	d.scope = usual.WithBorrowedInput()
	return d.deliver(m)
}

func (d *delivery) unpack(body []byte) ([]byte, error) {
	if d.who.Capabilities.Features&proto.FeatureS2 == 0 {
		return nil, fmt.Errorf("%w: a compressed body, which was not agreed on", proto.ErrMalformed)
	}
	return proto.Unpack(body, max(d.node.self.FrameMax, d.node.self.Capabilities.LargeMax))
}

// deliver decodes m and passes it to its receiver, or reports it as a dead letter. It only returns
// an error if the connection must be closed.
func (d *delivery) deliver(m *proto.Message) error {
	var to *receiver
	var from actor.PID
	var typ *codec.Decoding
	var err error
	if m.Flags&proto.TargetForm == proto.TargetIndex {
		to, err = d.indexes.receiver(m.TargetAt)
	} else {
		to, err = d.receiver(m)
	}
	if err != nil {
		return d.reject(m, err)
	}
	if m.Flags&proto.SenderForm == proto.SenderIndex {
		from, err = d.indexes.sender(m.SenderAt)
	} else {
		from, err = d.sender(m)
	}
	if err != nil {
		return d.reject(m, err)
	}
	if m.Flags&proto.NameIndex != 0 {
		typ, err = d.indexes.typeOf(m.NameAt)
	} else {
		typ, err = d.typeOf(m.Name)
	}
	// When memory is low, refuse by type before decoding allocates anything. Answers to asks are
	// exempt, because they complete work instead of starting it.
	short := d.refusing && !to.actor.IsZero()
	if short && (err != nil || !mayPassShortage(typ.Type())) {
		return d.reject(m, &rejection{reason: actor.DropOverloaded, cause: errMemory})
	}
	if err != nil {
		return d.reject(m, d.undecodable(m, to, err))
	}
	msg, err := d.decode(typ, to, m)
	if err != nil {
		return d.reject(m, d.undecodable(m, to, err))
	}
	if short && !passesShortage(typ.Type(), msg, m.Timeout > 0) {
		return d.reject(m, &rejection{reason: actor.DropOverloaded, cause: errMemory})
	}
	d.delivered++
	if last := &d.node.lastMessages; last.active.Load() && last.noteArrival(d.who.Addr, to.path, msg) {
		return nil
	}
	if m.Timeout > 0 {
		access.Port.SetAskTimes(from, d.arrival(), m.Timeout)
	}
	if m.IsForwarded() {
		access.Port.SetAskHandled(from)
	}
	if len(m.Metadata) > 0 && d.class == Member {
		msg = wire.Carried{Metadata: wire.Metadata(m.Metadata)}.On(msg)
	}
	if len(m.Trace) > 0 {
		d.collectTraced(to, msg, from, actor.Trace(m.Trace))
	} else {
		d.collect(to, msg, from)
	}
	return nil
}

// arrival returns when the bytes of the current Data call arrived. It reads the clock once for all
// asks in those bytes. They were all sent before that time, so a deadline computed from it never
// expires earlier than the asker's own.
func (d *delivery) arrival() time.Time {
	if d.arrived.IsZero() {
		d.arrived = d.node.clock.Now()
	}
	return d.arrived
}

// collectTraced reports the arrival of msg to the tracer, and then queues msg for its receiver,
// even if the tracer calls runtime.Goexit.
func (d *delivery) collectTraced(to *receiver, msg any, from actor.PID, trace actor.Trace) {
	returned := false
	defer func() {
		if !returned {
			d.exit = &decoderExit{}
		}
		d.collect(to, msg, from)
	}()
	msg = access.Port.Arrived(d.node.sys, to.actor, msg, trace)
	returned = true
}

// collect adds a message for an actor to the batch that flushBatch delivers. A message for an ask
// is delivered immediately.
func (d *delivery) collect(to *receiver, msg any, from actor.PID) {
	if !to.actor.IsZero() {
		access.Port.Collect(&d.batch, to.actor, msg, from)
	} else if !access.Port.DeliverAnswer(d.node.sys, to.id, msg, from) {
		access.Port.Deliver(d.node.sys, string(to.ask), to.id, msg, from)
	}
}

func (d *delivery) flushBatch() { access.Port.Flush(&d.batch) }

// countDelivered adds the messages delivered since its last call to the peer's statistics.
func (d *delivery) countDelivered() {
	if d.delivered > 0 {
		d.peer.instruments.received.Add(d.delivered)
		d.delivered = 0
	}
}

// countNames counts the names in a message frame towards the next name table. It ignores errors,
// because the decoder that delivers the message reports them.
func (d *delivery) countNames(frame []byte) {
	m := &proto.Message{}
	if err := m.Read(frame); err != nil {
		return
	}
	if m.Flags&proto.TargetForm == proto.TargetIndex {
		_, _ = d.indexes.receiver(m.TargetAt)
	} else {
		_, _ = d.receiver(m)
	}
	var s proto.Sender
	if m.Flags&proto.SenderForm == proto.SenderIndex {
		_, _ = d.indexes.sender(m.SenderAt)
	} else if err := s.Read(m); err == nil && !wire.IsAskPath(s.Path) && !s.ForgedBy(&d.who) {
		_, _ = d.sender(m)
	}
	if m.Flags&proto.NameIndex != 0 {
		_, _ = d.indexes.typeOf(m.NameAt)
	} else {
		_, _ = d.typeOf(m.Name)
	}
}

// knownType returns the type of m if it has occurred on the connection before, and otherwise nil.
func (d *delivery) knownType(m *proto.Outline) *codec.Decoding {
	if m.Name != nil {
		t, _ := d.types.find(m.Name)
		return t
	}
	if table := d.indexes.table; table != nil && m.NameAt < uint64(len(table.types)) {
		return table.types[m.NameAt]
	}
	return nil
}

// receiver resolves the receiver of m, which m identifies by name instead of by index, and checks
// that the peer may send to it.
func (d *delivery) receiver(m *proto.Message) (*receiver, error) {
	var e proto.Envelope
	if err := e.ReadTarget(m); err != nil {
		return nil, err
	}
	ask := wire.IsAskPath(e.Path)
	if !ask {
		d.key = append(append(d.key[:0], m.Flags&proto.TargetForm), m.Target...)
		if to, ok := d.receivers.find(d.key); ok {
			d.indexes.count(proto.TableTargets, d.key)
			return to, nil
		}
	}
	r := d.node
	if e.TargetUID != 0 && e.TargetUID != r.self.UID {
		return nil, &rejection{reason: actor.DropRefused, cause: errIncarnation, uid: e.TargetUID}
	}
	if d.class != Member && !r.cfg.Access.permits(d.class, opTell, string(e.Path)) {
		why := r.cfg.Access.lacking(d.class, opTell, string(e.Path))
		r.deny(d.who, d.class, "send to actors", string(e.Path), why)
		return nil, &rejection{reason: actor.DropRefused, cause: why}
	}
	if ask {
		d.ask = receiver{ask: e.Path, id: e.ID}
		return &d.ask, nil
	}
	path := string(e.Path)
	to := &receiver{actor: r.actorAt(path, e.ID), path: path}
	d.receivers.add(d.key, to)
	d.indexes.count(proto.TableTargets, d.key)
	return to, nil
}

// sender resolves the sender of m, which m identifies by name instead of by index, and checks that
// the peer may send on that sender's behalf.
func (d *delivery) sender(m *proto.Message) (actor.PID, error) {
	form := m.Flags & proto.SenderForm
	var s proto.Sender
	if err := s.Read(m); err != nil {
		return actor.PID{}, err
	}
	ask := wire.IsAskPath(s.Path) // an ask sends only one message, so it isn't cached
	if !ask {
		d.key = append(append(d.key[:0], form), m.Sender...)
		if pid, ok := d.senders.find(d.key); ok || form == proto.SenderNobody {
			d.indexes.count(proto.TableSenders, d.key)
			return pid, nil
		}
	}
	r := d.node
	if s.ForgedBy(&d.who) || d.class != Member && form == proto.SenderElse {
		r.stats.forged.Add(1)
		r.warnOnce("forged "+d.who.Addr, func() {
			r.log().Warn().Str("peer", wire.Printable(d.who.Addr)).Str("from", d.from).Msg("message dropped: it names a sender that the peer can't speak for; said once for each peer")
		})
		return actor.PID{}, &rejection{reason: actor.DropRefused, cause: errForged}
	}
	loc := s.Location(&d.who)
	if ask {
		return d.askerAt(&loc), nil
	}
	pid := r.sys.RefOf(loc)
	d.senders.add(d.key, pid)
	d.indexes.count(proto.TableSenders, d.key)
	return pid, nil
}

// linksAtOnce is how many links for replying to asks are allocated together. It is small, because
// one unanswered ask keeps the whole allocation alive.
const linksAtOnce = 4

// askerAt returns the ref for replying to the ask at loc. Most asks are on this connection's peer,
// in which case askerAt avoids a lookup in the node's table of peers, and that table's lock.
func (d *delivery) askerAt(loc *actor.Location) actor.PID {
	if loc.Addr != d.peer.addr || loc.Addr == d.node.self.Addr || loc.Addr == "" {
		return d.node.sys.RefOf(*loc)
	}
	if len(d.links) == 0 {
		d.links = make([]link, linksAtOnce)
	}
	l := &d.links[0]
	d.links = d.links[1:]
	l.init(d.peer, loc)
	return access.Port.AskerAt(d.node.sys, *loc, l)
}

func (d *delivery) typeOf(name []byte) (*codec.Decoding, error) {
	if typ, ok := d.types.find(name); ok {
		d.indexes.count(proto.TableNames, name)
		return typ, nil
	}
	known, err := d.node.sys.Registry().Named(string(name))
	if err != nil {
		return nil, err
	}
	typ := known.Decoding()
	d.types.add(name, typ)
	d.indexes.count(proto.TableNames, name)
	return typ, nil
}

// decode decodes the body of a message, if the peer may send its type to the receiver.
func (d *delivery) decode(t *codec.Decoding, to *receiver, m *proto.Message) (msg any, err error) {
	access := &d.node.cfg.Access
	if t.Type().Permissions()&codec.PermissionStop != 0 && !access.permits(d.class, opStop, to.name()) {
		return nil, access.lacking(d.class, opStop, to.name())
	}
	returned := false
	defer func() {
		if !returned { // only after runtime.Goexit, because the codec recovers panics
			d.exit = &decoderExit{fatal: d.reject(m, d.undecodable(m, to, errDecoderExit))}
		}
	}()
	if d.sampling.due() {
		from := d.node.clock.Now()
		msg, err = t.Decode(d.scope, m.Body)
		d.peer.instruments.decoding.add(d.node.clock.Now().Sub(from))
	} else {
		msg, err = t.Decode(d.scope, m.Body)
	}
	returned = true
	return msg, err
}

// name returns the path of the receiver.
func (r *receiver) name() string {
	if r.actor.IsZero() {
		return string(r.ask)
	}
	return r.path
}

// undecodable counts and logs a message that can't be decoded, or whose type the peer may not send,
// and returns the rejection for it. An err that indicates a malformed frame is returned unchanged.
func (d *delivery) undecodable(m *proto.Message, to *receiver, err error) error {
	if errors.Is(err, proto.ErrMalformed) {
		return err
	}
	r, name := d.node, wire.Printable(d.nameOf(m))
	if errors.Is(err, codec.ErrDenied) {
		err = withSetting(d.class, err)
		r.deny(d.who, d.class, "send "+name, to.name(), err)
		return &rejection{reason: actor.DropRefused, cause: err}
	}
	r.stats.undecodable.Add(1)
	level := zerolog.WarnLevel
	if e, ok := errors.AsType[*codec.UnregisteredError](err); ok && e.Name == d.nameOf(m) && strings.HasPrefix(e.Name, "troupe.") {
		level = zerolog.DebugLevel // the peer uses a part of Troupe that isn't started here
	}
	r.warnOnce("decode "+name, func() {
		r.log().WithLevel(level).Str("peer", d.who.Addr).Str("to", wire.Printable(to.name())).Str("error", wire.Printable(err.Error())).Msg("message can't be decoded")
	})
	return &rejection{reason: actor.DropDecode, cause: err, fatal: d.countUndecodable(err)}
}

func (d *delivery) nameOf(m *proto.Message) string {
	if m.Flags&proto.NameIndex != 0 {
		return d.indexes.table.names.Keys[proto.TableNames][m.NameAt]
	}
	return string(m.Name)
}

// reject reports m as a dead letter if err is a rejection. It returns an error if the connection
// must be closed, which is always the case for other kinds of err.
func (d *delivery) reject(m *proto.Message, err error) error {
	why, ok := errors.AsType[*rejection](err)
	if !ok {
		return err
	}
	if err := d.indexes.expand(m); err != nil {
		return err
	}
	e, err := m.Envelope()
	if err != nil {
		return err
	}
	// Leave a forged sender out of the dead letter, so that nothing is attributed or reported to
	// it.
	if why.cause == errForged {
		e.From = proto.Sender{}
	} else if m.IsForwarded() {
		if from, err := d.sender(m); err == nil {
			access.Port.SetAskHandled(from)
		}
	}
	r := d.node
	e.TargetUID = cmp.Or(why.uid, r.self.UID)
	d.peer.instruments.drop(why.reason)
	scope := r.scope
	if d.recycles(e.Body) {
		scope = scope.WithBorrowedInput()
	}
	r.deadLetters(scope, r.self.Addr, []proto.Envelope{e}, d.who, why.reason, why.cause)
	return why.fatal
}

// errUndecodableRate is the reason for closing a connection on which too many messages can't be
// decoded.
var errUndecodableRate = errors.New("more than 100 messages a second can't be decoded; do both nodes have the same types under the same names?")

// countUndecodable counts the decoding error err, and returns an error if the peer has exceeded the
// permitted rate. Unregistered types aren't counted, because a newer release may legitimately send
// them. Nor are the messages that decoders still handle after the rate was exceeded.
func (d *delivery) countUndecodable(err error) error {
	if errors.Is(err, codec.ErrUnregistered) {
		return nil
	}
	now := d.node.clock.Now()
	if d.peer.undecodable.isThrottled(now, d.who.UID, d.lane) {
		return nil
	}
	wait, over := d.peer.undecodable.take(now, d.who.UID, d.lane)
	if !over {
		return nil
	}
	d.node.stats.throttled.Add(1)
	d.node.sys.Publish(Throttled{Addr: d.peer.addr, UID: d.who.UID, Control: d.lane == proto.LaneControl, For: wait})
	return errUndecodableRate
}

// isRefused reports whether a large message must be refused because this node is low on memory.
// prefix is the start of the message; if it is too short to decide, the result is false.
func (d *delivery) isRefused(prefix []byte) bool {
	if !d.refusing {
		return false
	}
	e, err := proto.ReadEnvelopeHead(prefix)
	if err != nil || wire.IsAskPath(e.Path) {
		return false // an answer completes work instead of starting it
	}
	t, err := d.node.sys.Registry().Named(string(e.Name))
	return err != nil || !mayPassShortage(t)
}

// refused reports a dead letter for a large message that was refused because of low memory. prefix
// is the start of the message; the rest was discarded.
func (d *delivery) refused(prefix []byte) error {
	var m proto.Message
	if err := m.Read(prefix[1:]); err != nil {
		return err
	}
	d.got++
	// Memory may have recovered since the first part arrived, but the truncated message must still
	// be refused.
	now := d.refusing
	d.refusing = true
	err := d.deliver(&m)
	d.refusing = now
	return err
}
