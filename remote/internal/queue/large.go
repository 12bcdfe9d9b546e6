package queue

import (
	"sync"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// largeCountMax is how many messages may wait in a Large.
const largeCountMax = 256

// Large is the queue of the connection for large messages. They go out one after the
// other, in parts. The receiver grants how much it has room for, and Large sends no more.
type Large struct {
	max int // bytes that may wait

	mu       sync.Mutex
	waiting  [][]byte // whole frames
	own      []byte   // frames of the protocol itself, which go out after all messages
	bytes    int      // of waiting
	at       int      // bytes of the first message that have been taken
	flight   []byte
	demanded bool
	stream   *Stream
	detached *Stream // by Detach
	partMax  int
	first    []byte
	taken    uint64 // bytes of parts on this stream
	granted  uint64 // bytes that the receiver takes
	messages uint64 // put since the start
	puts     uint64
	lastPuts uint64
	pings    uint64 // that the stream has taken
	waiters  sendWaiters
	over     bool
}

// NewLarge returns a queue for max bytes; timeout is nil if senders don't wait for room.
func NewLarge(max int, timeout After) *Large {
	return &Large{max: max, waiters: sendWaiters{timeout: timeout}}
}

// Put appends a message, and keeps its buffer.
func (l *Large) Put(frame []byte, patient bool) Result {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.over {
		return Result{Status: Ended}
	}
	if len(l.waiting) >= largeCountMax || l.bytes+len(frame) > l.max {
		return Result{Retry: l.waiters.wait(&l.mu, patient)}
	}
	l.waiting = append(l.waiting, frame)
	l.bytes += len(frame)
	l.messages++
	return Result{Status: Queued, Demand: l.announce()}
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
	tooLarge = l.convert(peer.Can)
	l.stream, l.demanded, l.at, l.taken, l.granted = s, true, 0, 0, proto.InitialCredit
	l.partMax = min(proto.PartMax, peer.FrameMax-proto.PartHeaderMax-1)
	before := l.messages - uint64(len(l.waiting))
	l.first = proto.AppendNumber(nil, proto.KindPosition, before)
	l.pings = 0
	s.open(before)
	s.conn.Flush()
	return nil, tooLarge
}

// convert encodes the waiting messages again, so that a node with those capabilities can
// read them, and returns the messages that are too large in that form.
func (l *Large) convert(can proto.Capabilities) (tooLarge [][]byte) {
	kept := l.waiting[:0]
	l.bytes = 0
	for _, frame := range l.waiting {
		again, ok := frame, true
		if can.Features&proto.FeatureS2 == 0 && frame[proto.HeaderSize+1]&proto.BodyS2 != 0 {
			again, ok = proto.Rewrite(frame, nil, can)
		}
		if !ok || longer(again, can.LargeMax) {
			tooLarge = append(tooLarge, frame[proto.HeaderSize:])
			continue
		}
		kept = append(kept, again)
		l.bytes += len(again)
	}
	clear(l.waiting[len(kept):])
	l.waiting = kept
	return tooLarge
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
	return len(l.waiting) > 0, nil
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
	return len(l.waiting), l.bytes
}

// CloseUnused implements Queue.
func (l *Large) CloseUnused() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	unused := l.puts == l.lastPuts && !l.pending()
	l.lastPuts = l.puts
	if unused {
		l.leave()
	}
	return unused
}

// leave takes the stream away, like Lane.leave.
func (l *Large) leave() {
	if l.stream != nil {
		l.stream.sent.Store(l.messages - uint64(len(l.waiting)))
		l.stream = nil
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
	waiting := l.waiters.release()
	l.mu.Unlock()
	open(waiting)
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

func (l *Large) pending() bool { return len(l.waiting) > 0 || len(l.own) > 0 }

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
		waiting = l.waiters.release()
	}
	l.mu.Unlock()
	open(waiting)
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
	if len(l.waiting) == 0 {
		b := l.own
		proto.EachFrame(b, func(kind proto.Kind, _ []byte) {
			if kind == proto.KindPing {
				l.pings++
			}
		})
		l.own, l.flight = nil, nil
		return b
	}
	return l.part()
}

// part returns the next part, within the granted bytes.
func (l *Large) part() []byte {
	message := l.waiting[0][proto.HeaderSize:]
	n := min(l.partMax, len(message)-l.at, int(min(l.granted-l.taken, proto.PartMax)))
	if n == 0 {
		return nil
	}
	l.flight = proto.AppendPart(l.flight[:0], message, l.at, n)
	l.at += n
	l.taken += uint64(n)
	if l.at == len(message) {
		l.bytes -= len(l.waiting[0])
		l.waiting[0] = nil
		l.waiting, l.at = l.waiting[1:], 0
	}
	return l.flight
}

// Drop implements Queue. It keeps a message of which a part was taken, because the stream
// has to continue with it.
func (l *Large) Drop(uid uint64) [][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	var dropped, kept [][]byte
	for k, frame := range l.waiting {
		if k == 0 && l.at > 0 || uid != 0 && proto.TargetUID(frame[proto.HeaderSize+1:]) != uid {
			kept = append(kept, frame)
			continue
		}
		l.bytes -= len(frame)
		dropped = append(dropped, frame[proto.HeaderSize:])
	}
	l.waiting = kept
	return dropped
}
