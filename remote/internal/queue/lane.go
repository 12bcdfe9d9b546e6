package queue

import (
	"bytes"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// Lane is the queue of a control or ordinary connection. Senders append whole frames; the
// transport takes all that wait.
type Lane struct {
	ID proto.LaneID

	max  int   // bytes that may wait
	flow *Flow // nil: everything is written as soon as possible

	timeout backpressure.After // nil: senders don't wait

	deferred atomic.Bool // something waits for the next pause of a reader

	// form is how messages are encoded. Senders encode without the lock, and encode again
	// if the form has changed meanwhile.
	form atomic.Pointer[proto.Form]

	mu       sync.Mutex
	pending  backlog
	flight   [][]byte // what the transport is writing
	pieces   [][]byte // a copy of flight, which the transport may change
	demanded bool     // the association knows that the lane wants a stream
	stream   *Stream  // nil: none is open
	first    []byte   // written before everything else on a new stream
	messages uint64   // put since the start
	puts     uint64   // frames put since the start
	lastPuts uint64   // puts at the last CloseUnused
	pings    uint64   // put for the current stream
	table    *proto.NameTable
	adopted  []*proto.NameTable // tables that pending changes to, in order
	waiters  backpressure.Waiters
	receipts receipts
	peer     uint64 // the incarnation that the stream leads to
	over     bool
}

// NewLane returns the queue of a lane for max bytes. flow is nil for the control lane;
// timeout is nil if senders don't wait for room.
func NewLane(id proto.LaneID, max int, flow *Flow, timeout backpressure.After) *Lane {
	l := &Lane{ID: id, max: max, flow: flow, timeout: timeout}
	l.form.Store(proto.BareForm)
	if flow != nil {
		flow.lanes = append(flow.lanes, l)
	}
	return l
}

// Form returns how messages have to be encoded.
func (l *Lane) Form() *proto.Form { return l.form.Load() }

// Put appends a message that was encoded in form f. It may keep the buffer of the frame.
func (l *Lane) Put(frame []byte, f *proto.Form, mode Mode) (done Result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case f != l.form.Load():
		return Result{Status: Stale}
	case l.over:
		return Result{Status: Ended}
	case l.fits(len(frame), mode):
	case mode&MayBlock != 0: // back-pressure: the sender waits while the connection's buffer is full
		return Result{Retry: l.waiters.Wait(&l.mu, l.timeout)}
	default:
		return Result{Status: Full}
	}
	done.Status = Queued // in place: copying a struct whose small fields were just written stalls the processor
	first := l.pending.bytes == 0
	done.Buffer, done.Kept = l.pending.own(frame)
	if mode&Ask != 0 {
		l.pending.askBytes += len(frame)
	}
	l.messages++
	l.puts++
	if l.stream == nil {
		done.Demand = l.demand()
	} else if l.announce(true, first) == inline {
		done.Inline = l.stream.inline
	}
	return done
}

func (l *Lane) fits(size int, mode Mode) bool {
	limit := l.max
	if mode&Urgent != 0 {
		limit += l.max/16 + min(l.pending.askBytes, l.max/4)
	}
	return l.pending.bytes+size <= limit || mode.fitsShareOfAsks(size, l.pending.askBytes, l.max)
}

// Write implements Queue.
func (l *Lane) Write(frame []byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.over || l.ID == proto.LaneControl && l.pending.bytes+len(frame) > l.max { // on other lanes such frames are few and small
		return false
	}
	l.write(frame)
	return true
}

func (l *Lane) write(frame []byte) {
	first := l.pending.bytes == 0
	l.pending.add(frame)
	l.puts++
	if proto.Kind(frame[proto.HeaderSize]) == proto.KindPing {
		l.pings++
	}
	if l.stream == nil {
		l.demand()
	} else {
		l.announce(false, first)
	}
}

// Receipt implements Queue.
func (l *Lane) Receipt(broken bool) (read *actor.Latch, demand bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.over || !broken && l.stream == nil && l.pending.bytes == 0 {
		return nil, false
	}
	read = l.receipts.await(l.messages)
	l.probe()
	return read, read != nil && l.stream == nil && l.demand()
}

// probe asks for the receipts that are awaited, unless a probe is on its way.
func (l *Lane) probe() {
	if l.stream != nil && len(l.receipts.waiting) > 0 && l.receipts.probe.ping == 0 {
		l.write(proto.AppendNumber(nil, proto.KindPing, l.peer))
		l.receipts.probe = probe{ping: l.pings, position: l.messages}
	}
}

// Answered implements Queue.
func (l *Lane) Answered(s *Stream, pongs uint64) {
	var due []*actor.Latch
	l.mu.Lock()
	if l.stream == s {
		due = l.receipts.answered(pongs)
		l.probe()
	}
	l.mu.Unlock()
	backpressure.Open(due...)
}

// wantsStream reports whether anything waits for a stream.
func (l *Lane) wantsStream() bool { return l.pending.bytes > 0 || len(l.receipts.waiting) > 0 }

// demand reports whether the association has to be told that the lane wants a stream.
func (l *Lane) demand() bool {
	if l.demanded {
		return false
	}
	l.demanded = true
	return true
}

// announce arranges that a frame that was put is written. If the result is inline, the
// caller has to write it.
func (l *Lane) announce(message, first bool) action {
	if !first {
		if onNext(l.pending.bytes, l.deferred.Load()) == wake && l.takeDeferred() {
			l.stream.conn.Flush()
		}
		return leave
	}
	do := wake
	switch canInline := message && l.stream.inline != nil; {
	case l.flow != nil:
		do = onFirst(message, canInline && l.flow.takeSingle(), l.flow.reading.Load() > 0)
	case canInline: // control messages are urgent, and few
		do = inline
	}
	if do == defers {
		l.deferred.Store(true)
		if l.flow.reading.Load() == 0 && l.takeDeferred() {
			do = wake // the reader ended meanwhile, and found nothing to write
		}
	}
	if do == wake {
		l.stream.conn.Flush()
	}
	return do
}

// takeDeferred reports whether something waits for a pause of a reader, and the caller
// has to have it written.
func (l *Lane) takeDeferred() bool {
	return l.deferred.Load() && l.deferred.CompareAndSwap(true, false)
}

func (l *Lane) writeDeferred() {
	if !l.takeDeferred() {
		return
	}
	l.mu.Lock()
	s := l.stream
	l.mu.Unlock()
	if s != nil {
		s.writeNow()
	}
}

// HasStalled reports whether the lane is full, and senders no longer wait.
func (l *Lane) HasStalled() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.waiters.HaveGivenUp()
}

// Position implements Queue.
func (l *Lane) Position() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.messages
}

// Load implements Queue.
func (l *Lane) Load() (messages, bytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int(l.pending.messages), l.pending.bytes
}

// HasPending implements Queue.
func (l *Lane) HasPending() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.wantsStream()
}

// Open implements Queue.
func (l *Lane) Open(s *Stream, peer proto.Identity, f *proto.Form) (dropped, tooLarge [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stream, l.demanded, l.table, l.adopted = s, true, nil, nil
	l.form.Store(f)
	dropped, tooLarge = l.convert(peer.Can, peer.FrameMax)
	before := l.messages - l.pending.messages
	l.first = proto.AppendNumber(nil, proto.KindPosition, before)
	s.open(before)
	l.peer = peer.UID
	l.probe()
	s.conn.Flush()
	return dropped, tooLarge
}

// Adopt uses the indexes of a table for actors and types from now on, and tells the other
// end. If the lane is full, it does nothing.
func (l *Lane) Adopt(s *Stream, table *proto.NameTable) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stream != s || l.pending.bytes > l.max {
		return
	}
	next := *l.form.Load()
	next.Table = table
	l.form.Store(&next)
	l.adopted = append(l.adopted, table)
	l.pending.add(proto.AppendNumber(nil, proto.KindTableTaken, table.Version))
	s.conn.Flush()
}

// Close implements Queue.
func (l *Lane) Close() (waiting bool, dropped [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leave()
	l.first, l.flight, l.pieces, l.pings = nil, nil, nil, 0 // the transport may still be writing
	l.form.Store(proto.BareForm)
	dropped, _ = l.convert(proto.Capabilities{Features: proto.FeatureS2}, 0)
	l.table, l.adopted = nil, nil
	l.filter(func(kind proto.Kind, _ []byte) bool { return kind == proto.KindMessage })
	return l.wantsStream(), dropped
}

// leave takes the stream away. Everything that it has taken counts as sent on it.
// The caller holds the lock.
func (l *Lane) leave() {
	if l.stream != nil {
		l.stream.sent.Store(l.messages - l.pending.messages)
		l.stream, l.receipts.probe = nil, probe{}
	}
}

// Detach keeps waiting frames from going out on stream s, and returns how many pings have
// gone out on it. It returns false if the lane has another stream.
func (l *Lane) Detach(s *Stream) (pings uint64, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stream != s {
		return 0, false
	}
	l.leave()
	return l.pingsTaken(), true
}

// Attach undoes Detach.
func (l *Lane) Attach(s *Stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stream = s
	l.probe()
	s.conn.Flush()
}

// Pings implements Queue.
func (l *Lane) Pings() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pingsTaken()
}

func (l *Lane) pingsTaken() uint64 {
	pings := l.pings
	l.pending.each(func(kind proto.Kind, _ []byte) {
		if kind == proto.KindPing {
			pings--
		}
	})
	return pings
}

// End implements Queue.
func (l *Lane) End() [][]byte {
	l.mu.Lock()
	l.over = true
	waiting := l.waiters.Release()
	l.mu.Unlock()
	backpressure.Open(waiting)
	return l.Drop(0)
}

// CloseUnused implements Queue.
func (l *Lane) CloseUnused() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	unused := l.puts == l.lastPuts && !l.wantsStream()
	l.lastPuts = l.puts
	if unused {
		l.leave()
		l.receipts.settle(l.messages)
		l.pending, l.flight, l.pieces = backlog{}, nil, nil
		l.form.Store(proto.BareForm)
	}
	return unused
}

// Idle implements Queue.
func (l *Lane) Idle() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.demanded = l.wantsStream()
	if !l.demanded {
		l.pending = backlog{}
	}
	return l.demanded
}

// Take implements Queue.
func (l *Lane) Take(s *Stream) [][]byte {
	l.mu.Lock()
	if l.stream != s {
		l.mu.Unlock()
		return nil
	}
	if b := l.first; b != nil {
		l.first = nil
		l.mu.Unlock()
		return [][]byte{b}
	}
	l.flight = l.pending.take(l.flight)
	l.pieces = append(l.pieces[:0], l.flight...)
	l.table, l.adopted = l.form.Load().Table, nil
	pieces := l.pieces
	waiting := l.waiters.Release()
	l.mu.Unlock()
	backpressure.Open(waiting)
	return pieces
}

// Drop implements Queue.
func (l *Lane) Drop(uid uint64) [][]byte {
	var due []*actor.Latch
	defer func() { backpressure.Open(due...) }()
	l.mu.Lock()
	defer l.mu.Unlock()
	var dropped [][]byte
	l.filter(func(kind proto.Kind, body []byte) bool {
		if kind != proto.KindMessage || uid != 0 && proto.TargetUID(body) != uid {
			return true
		}
		dropped = append(dropped, append([]byte{byte(kind)}, body...))
		return false
	})
	if l.stream == nil || l.over {
		due = l.receipts.settle(l.messages - l.pending.messages)
	}
	return dropped
}

// filter removes the waiting frames for which keep returns false.
func (l *Lane) filter(keep func(kind proto.Kind, body []byte) bool) {
	l.pending.replace(func(kind proto.Kind, frame []byte) []byte {
		if !keep(kind, frame[proto.HeaderSize+1:]) {
			return nil
		}
		return frame
	})
}

// convert encodes the waiting frames again: without indexes, and so that a node with
// those capabilities can read them. It returns the messages that have no room in that
// form, and those longer than frameMax, if that isn't 0.
func (l *Lane) convert(can proto.Capabilities, frameMax int) (dropped, tooLarge [][]byte) {
	asIs := l.table == nil && len(l.adopted) == 0 && can.Features&proto.FeatureS2 != 0
	if asIs && !l.exceeds(frameMax) || l.pending.bytes == 0 {
		return nil, nil
	}
	table, adopted := l.table, l.adopted
	size := 0
	l.pending.replace(func(kind proto.Kind, frame []byte) []byte {
		switch {
		case kind == proto.KindTableTaken:
			table, adopted = adopted[0], adopted[1:]
			return nil
		case kind == proto.KindMessage && !asIs:
			var ok bool
			if frame, ok = proto.Rewrite(frame, table, can); !ok {
				return nil // can't happen: this node encoded it
			}
		}
		switch {
		case kind != proto.KindMessage:
		case longer(frame, frameMax):
			tooLarge = append(tooLarge, bytes.Clone(frame[proto.HeaderSize:]))
			return nil
		case size+len(frame) > 2*l.max:
			dropped = append(dropped, bytes.Clone(frame[proto.HeaderSize:]))
			return nil
		}
		size += len(frame)
		return frame
	})
	return dropped, tooLarge
}

// exceeds reports whether a waiting message is longer than frameMax.
func (l *Lane) exceeds(frameMax int) (found bool) {
	l.pending.each(func(kind proto.Kind, frame []byte) {
		found = found || kind == proto.KindMessage && longer(frame, frameMax)
	})
	return found
}

// longer reports whether a frame is longer than most bytes; 0 means no limit.
func longer(frame []byte, most int) bool { return most > 0 && len(frame)-proto.HeaderSize > most }
