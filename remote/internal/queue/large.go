package queue

import (
	"bytes"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/recycle"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	// maxLargeCount is how many messages may wait in a Large to be sent in parts.
	maxLargeCount = 256
	// divertedOverhead is the memory, in addition to its frame, that is charged for a small message
	// queued behind a large one.
	divertedOverhead = 64
	// maxDiverted is how many consecutive small messages may be diverted to the queue for large
	// messages before their senders wait for the peer's confirmation. Without that pause, a steady
	// flow would always have an unconfirmed message, and never return to its ordinary connection.
	maxDiverted = 1024
)

// Large is the send queue for the connection that carries large messages. The messages are sent one
// at a time, in parts, and only as fast as the peer grants credit.
//
// Two rules keep a receiver's messages in order across connections. A large message isn't sent
// until the peer has confirmed the earlier messages on the receiver's ordinary connection. And
// until the peer has confirmed the large message, later small messages for that receiver are
// diverted to this queue, and sent as whole frames.
type Large struct {
	max       int                // capacity for large messages, in bytes
	maxFollow int                // capacity in bytes for small messages behind large ones
	timeout   forward.StallTimer // limits a sender's wait at a full queue; nil for no waiting

	mu      sync.Mutex
	waiting []largeEntry
	own     []byte // protocol frames, which are sent after all queued messages
	inParts load   // count and size of the queued large messages
	// follow is the number and total size of the small messages that are queued here so that they
	// don't overtake a large message to the same receiver.
	follow   load
	asks     load // count and size of the queued requests and answers of asks
	at       int  // bytes of the first queued message that have been sent
	flight   []byte
	demanded bool
	stream   *Stream
	// detached is the connection that Detach took off this queue, or nil. The queue still accepts
	// flow-control credit that the peer grants on it.
	detached *Stream
	peer     proto.Identity
	partMax  int
	first    []byte
	taken    uint64 // bytes of large messages sent on the current connection
	granted  uint64 // total payload bytes that the peer allows on this connection
	messages uint64 // number of messages ever added to the queue
	lastBig  uint64 // ordinal of the latest large message among all added messages
	puts     uint64
	lastPuts uint64
	pings    uint64 // number of pings sent on the current connection
	over     bool

	waiters forward.Waiters // senders that wait for free capacity
	// returning holds the blocked senders of small messages. They wait until the peer has confirmed
	// their receiver's messages in this queue, so that they can use the ordinary connection again
	// without overtaking.
	returning forward.Waiters
	receipts  receipts
	unsettled unsettled
}

type largeEntry struct {
	frame    []byte
	after    *actor.Latch // latch that must open before the message is sent; may be nil
	diverted bool
	ask      bool
}

// load is a number of messages and their total size in bytes.
type load struct{ messages, bytes int }

// count adds e to the queue's message and byte counters if sign is 1, and subtracts it if sign is
// -1.
func (l *Large) count(e largeEntry, sign int) {
	of := &l.inParts
	if e.diverted {
		of = &l.follow
	}
	of.messages += sign
	of.bytes += sign * len(e.frame)
	if e.ask {
		l.asks.messages += sign
		l.asks.bytes += sign * len(e.frame)
	}
}

// NewLarge returns a queue with a capacity of max bytes for large messages, and maxFollow bytes for
// the small messages that must stay behind them. timeout limits how long senders wait at a full
// queue; if it is nil, they don't wait.
func NewLarge(max, maxFollow int, timeout forward.StallTimer) *Large {
	return &Large{max: max, maxFollow: maxFollow, timeout: timeout}
}

// Put appends a message that needn't stay in order with the messages in other queues. If the queue
// accepts the message, it takes ownership of frame, and recycles it later.
func (l *Large) Put(frame []byte, mode Mode) Result {
	return l.PutAfter(frame, Receiver{}, nil, mode)
}

// PutAfter appends a large message for the given receiver. If after isn't nil, the message isn't
// sent until that latch is open. The ownership of frame passes as in [Large.Put].
func (l *Large) PutAfter(frame []byte, to Receiver, after *actor.Latch, mode Mode) Result {
	l.mu.Lock()
	fits := l.inParts.messages < maxLargeCount && l.inParts.bytes+len(frame) <= l.max
	fits = fits || l.asks.messages < maxLargeCount/4 && mode.fitsShareOfAsks(len(frame), l.asks.bytes, l.max)
	result := l.put(largeEntry{frame: frame, after: after}, to, fits, mode)
	l.mu.Unlock()
	if result.Status == Queued && after != nil {
		after.Notify(l.wake)
	}
	return result
}

// HasUnsettled reports whether any receiver has an unconfirmed message in this queue. If not,
// senders of small messages can skip HasUnconfirmed and Follow. It takes no lock.
func (l *Large) HasUnsettled() bool { return l.unsettled.some.Load() }

// HasUnconfirmed reports whether the given receiver has an unconfirmed message in this queue. If
// so, its next message must use this queue too, in order not to overtake.
func (l *Large) HasUnconfirmed(to Receiver) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.unsettled.last[to] != 0
}

// Follow appends a copy of a small message if its receiver has an unconfirmed message in this
// queue. Otherwise the status is [Unrelated], and the caller uses the ordinary queue.
func (l *Large) Follow(frame []byte, to Receiver, mode Mode) Result {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unsettled.last[to] == 0 {
		return Result{Status: Unrelated}
	}
	if mode&MayBlock != 0 && l.lastBig <= l.receipts.settled && l.messages-l.lastBig >= maxDiverted {
		if retry := l.returning.Wait(&l.mu, l.timeout); retry != nil {
			return Result{Retry: retry}
		}
	}
	fits := l.follow.bytes+l.follow.messages*divertedOverhead+len(frame) <= l.maxFollow
	fits = fits || mode.fitsShareOfAsks(len(frame), l.asks.bytes+l.asks.messages*divertedOverhead, l.maxFollow)
	return l.put(largeEntry{frame: bytes.Clone(frame), diverted: true}, to, fits, mode)
}

func (l *Large) put(e largeEntry, to Receiver, fits bool, mode Mode) Result {
	switch {
	case l.over:
		return Result{Status: Ended}
	case fits:
	case mode&MayBlock != 0:
		return Result{Retry: l.waiters.Wait(&l.mu, l.timeout)}
	default:
		return Result{Status: Full}
	}
	e.ask = mode&Ask != 0
	l.waiting = append(l.waiting, e)
	l.count(e, 1)
	l.messages++
	if !e.diverted {
		l.lastBig = l.messages
	}
	if to != (Receiver{}) {
		l.unsettled.add(to, l.messages)
	}
	return Result{Status: Queued, Demand: l.scheduleWrite()}
}

func (l *Large) wake() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stream != nil {
		l.stream.conn.Flush()
	}
}

// Receipt implements Queue.
func (l *Large) Receipt(broken bool) (read *actor.Latch, demand bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.over || !broken && l.stream == nil && len(l.waiting) == 0 {
		return nil, false
	}
	read = l.receipts.await(l.messages)
	return read, read != nil && l.scheduleWrite()
}

// Answered implements Queue.
func (l *Large) Answered(s *Stream, pongs uint64) {
	var due []*actor.Latch
	l.mu.Lock()
	if l.stream == s {
		due = l.settled(l.receipts.answered(pongs))
		if l.probeDue() {
			s.conn.Flush()
		}
	}
	l.mu.Unlock()
	forward.OpenLatches(due...)
}

// settled stops diverting small messages to this queue for each receiver whose messages here are
// all confirmed or lost. It appends the latch of the senders that wait for this to due, and returns
// the result. The caller opens the latches after unlocking.
func (l *Large) settled(due []*actor.Latch) []*actor.Latch {
	l.unsettled.settle(l.receipts.settled)
	return append(due, l.returning.Release())
}

// dequeued returns how many messages have left the queue.
func (l *Large) dequeued() uint64 { return l.messages - uint64(len(l.waiting)) }

// probeDue reports whether to send a ping, whose answer will confirm the messages sent so far. That
// is needed if a confirmation is awaited and no such ping is outstanding.
func (l *Large) probeDue() bool {
	return l.receipts.probe.ping == 0 && l.dequeued() > l.receipts.settled && (l.HasUnsettled() || len(l.receipts.waiting) > 0)
}

// scheduleWrite wakes the connection's writer after something has been queued. If there is no
// connection, it reports whether the caller must ask the association for one.
func (l *Large) scheduleWrite() (demand bool) {
	l.puts++
	if l.stream != nil {
		l.stream.conn.Flush()
		return false
	}
	demand = !l.demanded
	l.demanded = true
	return demand
}

// Write implements Queue.
func (l *Large) Write(frame []byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.own)+len(frame) > proto.SmallFrameMax {
		return false
	}
	l.own = append(l.own, frame...)
	l.scheduleWrite()
	return true
}

// Open implements Queue. It ignores the encoding options, because large messages never use a name
// table.
func (l *Large) Open(s *Stream, peer proto.Identity, _ *proto.Form) (dropped, tooLarge [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.peer = peer
	tooLarge = l.convert(peer.Capabilities)
	l.stream, l.demanded, l.at, l.taken, l.granted = s, true, 0, 0, proto.InitialCredit
	l.partMax = min(proto.PartMax, peer.FrameMax-proto.PartHeaderMax-1)
	before := l.dequeued()
	l.first = proto.AppendNumber(nil, proto.KindPosition, before)
	l.pings = 0
	s.open(before)
	s.conn.Flush()
	return nil, tooLarge
}

// convert decompresses the queued messages if the peer's capabilities don't include compression. It
// removes and returns the messages that exceed the peer's size limit.
func (l *Large) convert(can proto.Capabilities) (tooLarge [][]byte) {
	l.filter(func(_ int, e *largeEntry) bool {
		again, ok := e.frame, true
		if can.Features&proto.FeatureS2 == 0 && e.frame[proto.HeaderSize+1]&proto.BodyS2 != 0 {
			again, ok = proto.Rewrite(e.frame, nil, can)
		}
		if !ok || longer(again, can.LargeMax) && (!e.diverted || longer(again, l.peer.FrameMax)) {
			tooLarge = append(tooLarge, e.frame[proto.HeaderSize:])
			return false
		}
		e.frame = again
		return true
	})
	return tooLarge
}

// filter removes the waiting messages for which keep returns false. keep may change a message.
func (l *Large) filter(keep func(index int, e *largeEntry) bool) {
	kept := l.waiting[:0]
	l.inParts, l.follow, l.asks = load{}, load{}, load{}
	for i, e := range l.waiting {
		if keep(i, &e) {
			kept = append(kept, e)
			l.count(e, 1)
		}
	}
	clear(l.waiting[len(kept):])
	l.waiting = kept
}

// Grant records flow-control credit from the peer, and resumes sending. n is the total number of
// bytes of large messages that the peer allows on the connection s.
func (l *Large) Grant(s *Stream, n uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if (l.stream == s || l.detached == s) && n > l.granted {
		l.granted = n
		s.conn.Flush()
	}
}

// Close implements Queue. A partly sent message is sent again from its start on the next
// connection. This can't cause a duplicate, because the peer hasn't received the last part.
func (l *Large) Close() (waiting bool, dropped [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leave()
	l.first, l.flight, l.own, l.at, l.detached = nil, nil, nil, 0, nil
	return l.pending(), nil
}

// Detach implements Queue. A partly sent message is sent again from its start on the next
// connection.
func (l *Large) Detach(s *Stream) (pings uint64, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.stream != s {
		return 0, false
	}
	l.leave()
	l.detached = s
	return l.pings, true
}

// Attach implements Queue.
func (l *Large) Attach(s *Stream) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stream, l.detached = s, nil
	s.conn.Flush()
}

// Load implements Queue.
func (l *Large) Load() (messages, bytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.waiting), l.inParts.bytes + l.follow.bytes
}

// IsHalfFull reports whether at least half of the capacity for large messages is in use, or half of
// that for the small messages behind them.
func (l *Large) IsHalfFull() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.inParts.messages >= maxLargeCount/2 || l.inParts.bytes > l.max/2 ||
		l.follow.bytes+l.follow.messages*divertedOverhead > l.maxFollow/2
}

// CloseUnused implements Queue.
func (l *Large) CloseUnused() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	unused := l.puts == l.lastPuts && !l.pending()
	l.lastPuts = l.puts
	if unused {
		l.leave()
		l.unsettled.settle(l.messages)
		l.receipts.settle(l.messages)
	}
	return unused
}

// leave detaches the current connection from the queue. It first sets the connection's count of
// sent messages to the number of messages dequeued so far. The caller holds l.mu.
func (l *Large) leave() {
	if l.stream != nil {
		l.stream.sent.Store(l.dequeued())
		l.stream, l.receipts.probe = nil, probe{}
	}
}

// Pings implements Queue.
func (l *Large) Pings() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pings
}

// End implements Queue.
func (l *Large) End() [][]byte {
	l.mu.Lock()
	l.over = true
	waiting := l.waiters.Release()
	l.mu.Unlock()
	forward.OpenLatches(waiting)
	return l.Drop(0)
}

// Idle implements Queue.
func (l *Large) Idle() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.demanded = l.pending()
	if !l.demanded {
		l.waiting, l.flight = nil, nil
	}
	return l.demanded
}

// HasPending implements Queue.
func (l *Large) HasPending() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pending()
}

func (l *Large) pending() bool {
	return len(l.waiting) > 0 || len(l.own) > 0 || len(l.receipts.waiting) > 0
}

// HasStalled reports whether the queue has been full without progress for so long that senders have
// stopped waiting for it.
func (l *Large) HasStalled() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.waiters.HaveGivenUp()
}

// Position implements Queue.
func (l *Large) Position() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.messages
}

// Take implements Queue.
func (l *Large) Take(s *Stream) [][]byte {
	l.mu.Lock()
	if l.stream != s {
		l.mu.Unlock()
		return nil
	}
	before := len(l.waiting)
	b := l.next()
	var waiting *actor.Latch
	if len(l.waiting) < before {
		waiting = l.waiters.Release()
	}
	l.mu.Unlock()
	forward.OpenLatches(waiting)
	if len(b) == 0 {
		return nil
	}
	return [][]byte{b}
}

// next returns the next bytes to write, or nil if nothing can be sent at the moment. The caller
// holds l.mu.
func (l *Large) next() []byte {
	if b := l.first; b != nil {
		l.first = nil
		return b
	}
	switch {
	case l.probeDue():
		l.pings++
		l.receipts.probe = probe{ping: l.pings, position: l.dequeued()}
		return proto.AppendNumber(nil, proto.KindPing, l.peer.UID)
	case len(l.waiting) == 0:
		b := l.own
		proto.EachFrame(b, func(kind proto.Kind, _ []byte) {
			if kind == proto.KindPing {
				l.pings++
			}
		})
		recycle.Put(l.flight) // the transport has written it, or it wouldn't ask for more
		l.own, l.flight = nil, nil
		return b
	case l.isWholeNext():
		for l.flight = l.flight[:0]; len(l.flight) < proto.PartMax && l.isWholeNext(); l.pop() {
			l.flight = append(l.flight, l.waiting[0].frame...)
		}
		return l.flight
	case l.waiting[0].after != nil && !l.waiting[0].after.IsOpen():
		return nil
	}
	return l.part()
}

// isWholeNext reports whether the first queued message is a small one that is sent as a single
// frame instead of in parts.
func (l *Large) isWholeNext() bool {
	return len(l.waiting) > 0 && l.waiting[0].diverted && !longer(l.waiting[0].frame, l.peer.FrameMax)
}

func (l *Large) pop() {
	l.count(l.waiting[0], -1)
	l.waiting[0] = largeEntry{}
	l.waiting, l.at = l.waiting[1:], 0
}

// part returns the frame with the next part of the first queued message, or nil if the peer's
// credit is used up.
func (l *Large) part() []byte {
	frame := l.waiting[0].frame
	message := frame[proto.HeaderSize:]
	n := min(l.partMax, len(message)-l.at, int(min(l.granted-l.taken, proto.PartMax)))
	if n == 0 {
		return nil
	}
	if size := proto.HeaderSize + 1 + proto.PartHeaderMax + n; cap(l.flight) < size {
		recycle.Put(l.flight)
		l.flight = recycle.Get(size)
	}
	l.flight = proto.AppendPart(l.flight[:0], message, l.at, n)
	l.at += n
	l.taken += uint64(n)
	if l.at == len(message) {
		l.pop()
		recycle.Put(frame)
	}
	return l.flight
}

// Drop implements Queue. It keeps a partly sent message, because the peer expects the remaining
// parts.
func (l *Large) Drop(uid uint64) [][]byte {
	var dropped [][]byte
	var due []*actor.Latch
	l.mu.Lock()
	l.filter(func(index int, e *largeEntry) bool {
		keep := index == 0 && l.at > 0 || uid != 0 && proto.TargetUID(e.frame[proto.HeaderSize+1:]) != uid
		if !keep {
			dropped = append(dropped, e.frame[proto.HeaderSize:])
		}
		return keep
	})
	switch {
	case l.over:
		due = l.settled(l.receipts.settle(l.messages))
	case l.stream == nil:
		due = l.settled(l.receipts.settle(l.dequeued()))
	case len(dropped) > 0:
		l.stream.conn.Flush() // a ping for a receipt may be due
	}
	l.mu.Unlock()
	forward.OpenLatches(due...)
	return dropped
}
