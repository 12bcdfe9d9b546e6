package queue

import "sync/atomic"

const (
	// maxDefer is the number of queued bytes at which a batch is written without waiting any longer
	// for the goroutine that reads from the same peer to pause.
	maxDefer   = 8 << 10
	pauseEvery = 32 // messages read between pauses that let the receivers run
	// idleEvery is how many messages a connection's reading goroutine processes before it yields
	// the processor to the receiving actors, if nothing is being sent back. With a larger number,
	// messages would leave the CPU cache before they are handled.
	idleEvery = 512
)

// Flow decides when the ordinary messages for one peer are written, and by which goroutine, in
// order to batch writes. The package comment lists the rules.
type Flow struct {
	lanes []deferring

	// single is true if the last read from the peer contained exactly one message, and nothing has
	// been sent since.
	single atomic.Bool
	// reading is the number of connections from the peer whose input is being processed at the
	// moment.
	reading atomic.Int32
}

// deferring is a send queue that can postpone writes until the goroutine that reads from the same
// peer pauses.
type deferring interface {
	Position() uint64
	writeDeferred()
}

// action specifies which goroutine writes a frame that has just been queued.
type action uint8

const (
	leave  action = iota // do nothing, because a write is already scheduled
	wake                 // wake the connection's writing goroutine
	inline               // the sender writes on its own goroutine
	defers               // the goroutine reading from the peer writes when it pauses
)

// onFirst chooses who writes a frame that was added to an empty queue. message is false for a
// protocol frame, single is true if the last read from the peer contained just one message, and
// reading is true while the peer's messages are being processed.
func onFirst(message, single, reading bool) action {
	switch {
	case !message: // frames of the protocol itself aren't delayed
		return wake
	case single: // no other message is about to follow, and waking a goroutine takes longer than writing
		return inline
	case reading: // the messages being read may make many actors send
		return defers
	}
	return wake
}

// onNext chooses the action for a frame that was added to a non-empty queue, which now holds the
// given number of bytes. deferred is true if the write is waiting for the reader to pause; it stops
// waiting once enough bytes have accumulated.
func onNext(bytes int, deferred bool) action {
	if deferred && bytes >= maxDefer {
		return wake
	}
	return leave
}

// yields reports whether a reader should yield the processor, n messages after its last yield.
// replied is true if messages have recently been sent to the peer, in which case yielding is always
// worthwhile.
func yields(replied bool, n uint64) bool { return replied || n >= idleEvery }

// wasCutShort reports whether the reading goroutine, after yielding the processor, has probably
// resumed before all receiving actors could reply. read is the number of messages read before the
// yield, and sent is the number sent during it. Go's scheduler resumes a goroutine that yields
// after at most 61 others.
func wasCutShort(read, sent uint64) bool { return sent > 0 && sent < read }

// takeSingle reports whether the last read from the peer contained just one message, so that the
// next outgoing message is probably its answer. It clears that flag.
func (f *Flow) takeSingle() bool { return f.single.Load() && f.single.Swap(false) }

// writeDeferred writes the outgoing messages that were held back for batching while incoming
// messages from the same peer were being processed.
func (f *Flow) writeDeferred() {
	for _, l := range f.lanes {
		l.writeDeferred()
	}
}

// sent returns the total number of ordinary messages ever queued for the peer.
func (f *Flow) sent() (n uint64) {
	for _, l := range f.lanes {
		n += l.Position()
	}
	return n
}

// ReadPacer decides when the goroutine that reads one connection pauses, so that the receiving
// actors can run and their replies are written in batches. That goroutine uses it as follows for
// each read:
//
//	p.Begin()
//	… process the messages; between them, call Pause if PauseDue returns true …
//	p.Arrived(n)
//	p.Pause(…)
//	p.End()
type ReadPacer struct {
	flow *Flow
	// sent is the total number of messages that had been queued for the peer when the latest read
	// from it began to be processed.
	sent uint64
	// replied is set if this node queued a message for the peer between the starts of the last two
	// reads from that peer.
	replied bool

	// pausedAt and yieldedAt are the numbers of messages that had been read when the reading
	// goroutine last paused to write replies, and when it last yielded the processor.
	pausedAt, yieldedAt uint64
}

// Reader returns a pacer for a new inbound connection from the peer.
func (f *Flow) Reader() ReadPacer { return ReadPacer{flow: f} }

// Begin must be called before the bytes of one read are processed. Until End, writes to the peer
// may be deferred.
func (p *ReadPacer) Begin() {
	sent := p.flow.sent()
	p.replied, p.sent = sent != p.sent, sent
	p.flow.reading.Add(1)
}

// PauseDue reports whether the reader should pause after the connection's nth message. It counts
// from the last pause, so that the answers to a small read are sent in one write.
func (p *ReadPacer) PauseDue(n uint64) bool { return n-p.pausedAt >= pauseEvery }

// Pause lets the receiving actors run if that is worthwhile, and then writes the deferred messages.
// n is the number of messages read on the connection so far. The function yield must deliver those
// messages, and yield the processor.
func (p *ReadPacer) Pause(n uint64, yield func()) {
	read := n - p.pausedAt
	p.pausedAt = n
	if yields(p.replied, n-p.yieldedAt) {
		p.yieldedAt = n
		before := p.flow.sent()
		yield()
		if wasCutShort(read, p.flow.sent()-before) {
			yield()
		}
	}
	p.flow.writeDeferred()
}

// Arrived records whether n, the number of messages in the current read, is exactly 1. If so, the
// next message to the peer is probably the answer, and is written without batching.
func (p *ReadPacer) Arrived(n uint64) {
	if single := n == 1; p.flow.single.Load() != single {
		p.flow.single.Store(single)
	}
}

// End must be called after the bytes of one read have been processed. The last active reader writes
// any deferred messages.
func (p *ReadPacer) End() {
	if p.flow.reading.Add(-1) == 0 {
		p.flow.writeDeferred()
	}
}
