package queue

import (
	"bytes"
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

const (
	// maxLargeCount is how many messages may wait in a Large to be sent in parts.
	maxLargeCount = 256
	// followerOverhead is the memory that a follower takes besides its frame.
	followerOverhead = 64
	// maxFollowers is how many followers in a row it takes until their senders wait for the queue to
	// settle. Without that pause, a steady flow would never return to its ordinary lane.
	maxFollowers = 1024
)

// Large is the queue of the connection for large messages. They go out one after the
// other, in parts. The receiver grants how much it has room for, and Large sends no more.
//
// Messages to one receiver keep their order across connections. A large message waits for the receipt of the
// receiver's ordinary lane. Until the large message is settled, smaller ones for that receiver follow it here,
// as whole frames.
type Large struct {
	max       int                // bytes that may wait to be sent in parts
	maxFollow int                // bytes of followers that may wait
	timeout   backpressure.After // nil: senders don't wait

	mu       sync.Mutex
	waiting  []largeEntry
	own      []byte // frames of the protocol itself, which go out after all messages
	inParts  load   // of waiting
	follow   load   // of waiting
	asks     load   // of both
	at       int    // bytes of the first message that have been taken
	flight   []byte
	demanded bool
	stream   *Stream
	detached *Stream // by Detach
	peer     proto.Identity
	partMax  int
	first    []byte
	taken    uint64 // bytes of parts on this stream
	granted  uint64 // bytes that the receiver takes
	messages uint64 // put since the start
	lastBig  uint64 // position of the last message that is no follower
	puts     uint64
	lastPuts uint64
	pings    uint64 // that the stream has taken
	over     bool

	waiters   backpressure.Waiters // for room
	returning backpressure.Waiters // for the ordinary lane
	receipts  receipts
	unsettled unsettled
}

type largeEntry struct {
	frame    []byte
	after    *actor.Latch // must be open before the message leaves; may be nil
	follower bool
	ask      bool
}

// load is an amount of messages.
type load struct{ messages, bytes int }

// count adds a message to the load of the queue, or removes it if sign is -1.
func (l *Large) count(e largeEntry, sign int) {
	of := &l.inParts
	if e.follower {
		of = &l.follow
	}
	of.messages += sign
	of.bytes += sign * len(e.frame)
	if e.ask {
		l.asks.messages += sign
		l.asks.bytes += sign * len(e.frame)
	}
}

// NewLarge returns a queue for max bytes of large messages, and maxFollow bytes of their followers; timeout is nil
// if senders don't wait for room.
func NewLarge(max, maxFollow int, timeout backpressure.After) *Large {
	return &Large{max: max, maxFollow: maxFollow, timeout: timeout}
}

// Put appends a message that needs no order with other queues, and keeps its buffer.
func (l *Large) Put(frame []byte, mode Mode) Result {
	return l.PutAfter(frame, Receiver{}, nil, mode)
}

// PutAfter appends a message that leaves once after is open, and keeps its buffer. after may be nil.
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

// HasUnsettled reports whether Follow can return anything but Unrelated. It takes no lock.
func (l *Large) HasUnsettled() bool { return l.unsettled.some.Load() }

// Leads reports whether a message to a receiver has to follow an earlier one in this queue.
func (l *Large) Leads(to Receiver) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.unsettled.last[to] != 0
}

// Follow appends a copy of a small message, if its receiver has a message here that isn't settled.
func (l *Large) Follow(frame []byte, to Receiver, mode Mode) Result {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unsettled.last[to] == 0 {
		return Result{Status: Unrelated}
	}
	if mode&MayBlock != 0 && l.lastBig <= l.receipts.settled && l.messages-l.lastBig >= maxFollowers {
		if retry := l.returning.Wait(&l.mu, l.timeout); retry != nil {
			return Result{Retry: retry}
		}
	}
	fits := l.follow.bytes+l.follow.messages*followerOverhead+len(frame) <= l.maxFollow
	fits = fits || mode.fitsShareOfAsks(len(frame), l.asks.bytes+l.asks.messages*followerOverhead, l.maxFollow)
	return l.put(largeEntry{frame: bytes.Clone(frame), follower: true}, to, fits, mode)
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
	if !e.follower {
		l.lastBig = l.messages
	}
	if to != (Receiver{}) {
		l.unsettled.add(to, l.messages)
	}
	return Result{Status: Queued, Demand: l.announce()}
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
	return read, read != nil && l.announce()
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
	backpressure.Open(due...)
}

// settled lets receivers whose messages are settled return to their ordinary lanes. It adds to the latches that are due.
func (l *Large) settled(due []*actor.Latch) []*actor.Latch {
	l.unsettled.settle(l.receipts.settled)
	return append(due, l.returning.Release())
}

// gone returns how many messages have left the queue.
func (l *Large) gone() uint64 { return l.messages - uint64(len(l.waiting)) }

// probeDue reports whether to ask for the receipt of the messages that have left.
func (l *Large) probeDue() bool {
	return l.receipts.probe.ping == 0 && l.gone() > l.receipts.settled && (l.HasUnsettled() || len(l.receipts.waiting) > 0)
}

// announce arranges that what was put is written, and reports whether the association has
// to be told that the queue needs a stream.
func (l *Large) announce() (demand bool) {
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
	l.announce()
	return true
}

// Open implements Queue. Messages in parts have no indexes, so the form doesn't matter.
func (l *Large) Open(s *Stream, peer proto.Identity, _ *proto.Form) (dropped, tooLarge [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.peer = peer
	tooLarge = l.convert(peer.Can)
	l.stream, l.demanded, l.at, l.taken, l.granted = s, true, 0, 0, proto.InitialCredit
	l.partMax = min(proto.PartMax, peer.FrameMax-proto.PartHeaderMax-1)
	before := l.gone()
	l.first = proto.AppendNumber(nil, proto.KindPosition, before)
	l.pings = 0
	s.open(before)
	s.conn.Flush()
	return nil, tooLarge
}

// convert encodes the waiting messages again, so that a node with those capabilities can
// read them, and returns the messages that are too large in that form.
func (l *Large) convert(can proto.Capabilities) (tooLarge [][]byte) {
	l.filter(func(_ int, e *largeEntry) bool {
		again, ok := e.frame, true
		if can.Features&proto.FeatureS2 == 0 && e.frame[proto.HeaderSize+1]&proto.BodyS2 != 0 {
			again, ok = proto.Rewrite(e.frame, nil, can)
		}
		if !ok || longer(again, can.LargeMax) && (!e.follower || longer(again, l.peer.FrameMax)) {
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

// Grant notes how many bytes of parts the receiver takes in total on stream s.
func (l *Large) Grant(s *Stream, n uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if (l.stream == s || l.detached == s) && n > l.granted {
		l.granted = n
		s.conn.Flush()
	}
}

// Close implements Queue. A message of which only a part was taken starts over on the
// next stream: the receiver can't have it without the last part.
func (l *Large) Close() (waiting bool, dropped [][]byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leave()
	l.first, l.flight, l.own, l.at, l.detached = nil, nil, nil, 0, nil
	return l.pending(), nil
}

// Detach implements Queue. A message of which only a part was taken starts over on the next
// stream, as after Close.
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

// leave takes the stream away, like Lane.leave.
func (l *Large) leave() {
	if l.stream != nil {
		l.stream.sent.Store(l.gone())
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
	backpressure.Open(waiting)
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

// HasStalled reports whether the queue is full, and senders no longer wait.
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
	backpressure.Open(waiting)
	if len(b) == 0 {
		return nil
	}
	return [][]byte{b}
}

// next returns the next piece to write.
func (l *Large) next() []byte {
	if b := l.first; b != nil {
		l.first = nil
		return b
	}
	switch {
	case l.probeDue():
		l.pings++
		l.receipts.probe = probe{ping: l.pings, position: l.gone()}
		return proto.AppendNumber(nil, proto.KindPing, l.peer.UID)
	case len(l.waiting) == 0:
		b := l.own
		proto.EachFrame(b, func(kind proto.Kind, _ []byte) {
			if kind == proto.KindPing {
				l.pings++
			}
		})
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

// isWholeNext reports whether the next message travels as one frame.
func (l *Large) isWholeNext() bool {
	return len(l.waiting) > 0 && l.waiting[0].follower && !longer(l.waiting[0].frame, l.peer.FrameMax)
}

func (l *Large) pop() {
	l.count(l.waiting[0], -1)
	l.waiting[0] = largeEntry{}
	l.waiting, l.at = l.waiting[1:], 0
}

// part returns the next part, within the granted bytes.
func (l *Large) part() []byte {
	message := l.waiting[0].frame[proto.HeaderSize:]
	n := min(l.partMax, len(message)-l.at, int(min(l.granted-l.taken, proto.PartMax)))
	if n == 0 {
		return nil
	}
	l.flight = proto.AppendPart(l.flight[:0], message, l.at, n)
	l.at += n
	l.taken += uint64(n)
	if l.at == len(message) {
		l.pop()
	}
	return l.flight
}

// Drop implements Queue. It keeps a message of which a part was taken, because the stream
// has to continue with it.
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
		due = l.settled(l.receipts.settle(l.gone()))
	case len(dropped) > 0:
		l.stream.conn.Flush() // a probe may be due
	}
	l.mu.Unlock()
	backpressure.Open(due...)
	return dropped
}
