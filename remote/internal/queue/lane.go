package queue

import (
	"bytes"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// Lane is the send queue for a connection that carries control or ordinary messages. Senders append
// whole frames, and the connection removes all queued frames at once.
type Lane struct {
	ID proto.LaneID

	max  int   // capacity of the queue in bytes
	flow *Flow // batches writes; if nil, frames are written without delay

	timeout forward.StallTimer // limits a sender's wait at a full queue; nil for no waiting

	// deferred is set while the lane batches messages by postponing its write until the goroutine
	// that reads from the same peer pauses.
	deferred atomic.Bool

	// form holds the current options for encoding messages. Senders encode without the lock, and
	// encode again if the options have changed in the meantime.
	form atomic.Pointer[proto.Form]

	mu      sync.Mutex
	pending backlog
	flight  [][]byte // buffers of the write in progress
	// pieces is the list of buffers that is passed to the transport for the write in progress. It
	// is a shallow copy of Lane.flight, because the transport may modify the list.
	pieces   [][]byte
	demanded bool    // set once the association has been asked for a connection
	stream   *Stream // attached connection, or nil
	// first is the frame that a new connection must send before any queued frames. It tells the
	// peer how many of the lane's messages were sent or dropped before this connection.
	first    []byte
	messages uint64 // number of messages ever added to the queue
	puts     uint64 // number of frames ever added, including protocol frames
	// lastPuts is the total number of frames that had been queued at the previous idle check
	// (CloseUnused). An unchanged total shows that nothing was queued since.
	lastPuts uint64
	pings    uint64 // number of pings queued for the current connection
	table    *proto.NameTable
	// adopted lists, in order, the name tables that take effect partway through the queued frames.
	// A name table lets messages use short indexes instead of names.
	adopted  []*proto.NameTable
	waiters  forward.Waiters
	receipts receipts
	peer     uint64 // uid of the incarnation at the other end of the connection
	over     bool
}

// NewLane returns a send queue for the lane id, with a capacity of max bytes. flow is nil for the
// control lane. timeout limits how long senders wait at a full queue; if it is nil, they don't
// wait.
func NewLane(id proto.LaneID, max int, flow *Flow, timeout forward.StallTimer) *Lane {
	l := &Lane{ID: id, max: max, flow: flow, timeout: timeout}
	l.form.Store(proto.BareForm)
	if flow != nil {
		flow.lanes = append(flow.lanes, l)
	}
	return l
}

// Form returns the options with which messages for this queue must currently be encoded.
func (l *Lane) Form() *proto.Form { return l.form.Load() }

// Put appends a message frame that was encoded with the options f. The queue may take ownership of
// the frame's buffer; see [Result].
func (l *Lane) Put(frame []byte, f *proto.Form, mode Mode) (done Result) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case f != l.form.Load():
		return Result{Status: Stale}
	case l.over:
		return Result{Status: Ended}
	case l.fits(len(frame), mode):
	case mode&MayBlock != 0: // backpressure: the sender waits while the queue is full
		return Result{Retry: l.waiters.Wait(&l.mu, l.timeout)}
	default:
		return Result{Status: Full}
	}
	done.Status = Queued // set in place: copying a struct just after writing its fields stalls the CPU
	first := l.pending.bytes == 0
	done.Buffer, done.Kept = l.pending.own(frame)
	if mode&Ask != 0 {
		l.pending.askBytes += len(frame)
	}
	l.messages++
	l.puts++
	if l.stream == nil {
		done.Demand = l.demand()
	} else if l.scheduleWrite(true, first) == inline {
		done.Inline = l.stream.inline
	}
	return done
}

func (l *Lane) fits(size int, mode Mode) bool {
	return l.pending.bytes+size <= l.max || l.fitsBeyondLimit(size, mode)
}

// fitsBeyondLimit reports whether an urgent message or an ask may exceed the capacity. It is a
// separate function so that the compiler inlines fits, which every message passes.
func (l *Lane) fitsBeyondLimit(size int, mode Mode) bool {
	limit := l.max
	if mode&Urgent != 0 {
		limit += l.max/16 + min(l.pending.askBytes, l.max/4)
	}
	if mode&Ask != 0 { // askers can't wait for capacity, so a burst of asks alone gets the extra quarter too
		limit = max(limit, l.max+l.max/4)
	}
	return l.pending.bytes+size <= limit || mode.fitsShareOfAsks(size, l.pending.askBytes, l.max)
}

// Write implements Queue.
func (l *Lane) Write(frame []byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	// Other lanes need no limit, because their protocol frames are few and small.
	if l.over || l.ID == proto.LaneControl && l.pending.bytes+len(frame) > l.max {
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
		l.scheduleWrite(false, first)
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

// probe queues a ping if a caller of Receipt is waiting and no such ping is outstanding. The pong
// will confirm all earlier messages. The caller holds l.mu.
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
	forward.OpenLatches(due...)
}

// wantsStream reports whether the queue needs a connection, because frames are queued or a caller
// of Receipt is waiting.
func (l *Lane) wantsStream() bool { return l.pending.bytes > 0 || len(l.receipts.waiting) > 0 }

// demand reports whether the caller must ask the association for a connection. It returns true only
// once, until the lane becomes idle again.
func (l *Lane) demand() bool {
	if l.demanded {
		return false
	}
	l.demanded = true
	return true
}

// scheduleWrite schedules the write of a frame that has just been queued. message is false for a
// protocol frame, and first is true if the queue was empty. If the result is inline, the caller
// must do the write, after releasing l.mu.
func (l *Lane) scheduleWrite(message, first bool) action {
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
			do = wake // the reader has finished without seeing the deferred flag
		}
	}
	if do == wake {
		l.stream.conn.Flush()
	}
	return do
}

// takeDeferred clears the flag for a postponed write, and reports whether it was set. If so, the
// caller is responsible for starting the write.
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

// HasStalled reports whether the queue has been full without progress for so long that senders have
// stopped waiting for it.
func (l *Lane) HasStalled() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.waiters.HaveGivenUp()
}

// IsHalfFull reports whether at least half of the capacity is in use.
func (l *Lane) IsHalfFull() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pending.bytes >= l.max/2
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
	dropped, tooLarge = l.convert(peer.Capabilities, peer.FrameMax)
	before := l.messages - l.pending.messages
	l.first = proto.AppendNumber(nil, proto.KindPosition, before)
	s.open(before)
	l.peer = peer.UID
	l.probe()
	s.conn.Flush()
	return dropped, tooLarge
}

// Adopt switches the encoding of further messages to the name table that the peer has offered on s,
// and queues a frame that tells the peer so. It does nothing if the queue is full, or s is no
// longer attached.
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
	// Don't recycle the buffers of the write in progress, because the transport may still use them.
	l.first, l.flight, l.pieces, l.pings = nil, nil, nil, 0
	// Name tables and protocol frames are only valid on the closed connection. Expand the indexes,
	// and keep only the messages.
	l.form.Store(proto.BareForm)
	dropped, _ = l.convert(proto.Capabilities{Features: proto.FeatureS2}, 0)
	l.table, l.adopted = nil, nil
	l.filter(func(kind proto.Kind, _ []byte) bool { return kind == proto.KindMessage })
	return l.wantsStream(), dropped
}

// leave detaches the current connection from the queue. It first stores in the connection's sent
// counter how many messages have left the queue so far. The caller holds l.mu.
func (l *Lane) leave() {
	if l.stream != nil {
		l.stream.sent.Store(l.messages - l.pending.messages)
		l.stream, l.receipts.probe = nil, probe{}
	}
}

// Detach stops passing queued frames to the connection s, and returns how many pings have been
// passed to s. It returns false if s isn't the attached connection.
func (l *Lane) Detach(s *Stream) (pings uint64, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stream != s {
		return 0, false
	}
	l.leave()
	return l.pingsTaken(), true
}

// Attach resumes passing queued frames to the connection s, after Detach has stopped that.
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
	forward.OpenLatches(waiting)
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
	forward.OpenLatches(waiting)
	return pieces
}

// Drop implements Queue.
func (l *Lane) Drop(uid uint64) [][]byte {
	var due []*actor.Latch
	defer func() { forward.OpenLatches(due...) }()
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

// convert encodes the queued messages again, without name table indexes, for a peer with the
// capabilities can. It removes and returns the messages that no longer fit into twice the queue's
// capacity, and those longer than frameMax. A frameMax of 0 means no limit.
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

// longer reports whether frame, without its length prefix, exceeds the limit most, in bytes. A
// limit of 0 means no limit.
func longer(frame []byte, most int) bool { return most > 0 && len(frame)-proto.HeaderSize > most }
