package queue

import "sync/atomic"

const (
	maxDefer  = 8 << 10 // bytes that may wait for the reader's next pause
	turnEvery = 32      // messages read before the actors that they have woken get a turn
	idleEvery = 512     // the same if nothing is sent back; with more, waiting messages have left the processor's cache
)

// Flow decides when messages to a node are written, for all its ordinary connections. The
// package comment has the rules.
type Flow struct {
	lanes []deferring

	// single is true while the last piece that came from the node was a single message
	// and nothing has been sent since.
	single atomic.Bool
	// reading is how many connections from the node are being read right now.
	reading atomic.Int32
}

// deferring is a queue that leaves some writes to the reader.
type deferring interface {
	Position() uint64
	writeDeferred()
}

// action is what to do once a message has been appended to an open queue.
type action uint8

const (
	leave  action = iota // the goroutine that was told of an earlier message writes this one as well
	wake                 // wake the goroutine that writes
	inline               // the sender writes
	defers               // the reader writes at its next pause
)

// onFirst decides about a frame that is the first to wait.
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

// onNext decides about a message behind others. bytes is the size of all that wait.
func onNext(bytes int, deferred bool) action {
	if deferred && bytes >= maxDefer {
		return wake
	}
	return leave
}

// yields reports whether a reader lets other goroutines run, n messages after it has last done so. That
// pays off if they send something back.
func yields(replied bool, n uint64) bool { return replied || n >= idleEvery }

// wasCutShort reports whether a yield has probably ended before all receivers have run, given how many messages were read
// before the yield, and sent during it. Go's scheduler resumes a goroutine that yields after at most 61 others.
func wasCutShort(read, sent uint64) bool { return sent > 0 && sent < read }

// takeSingle reports whether a message answers one that came alone. It returns true once.
func (f *Flow) takeSingle() bool { return f.single.Load() && f.single.Swap(false) }

// writeDeferred writes the messages that wait for a pause of the reader.
func (f *Flow) writeDeferred() {
	for _, l := range f.lanes {
		l.writeDeferred()
	}
}

// sent returns how many messages were ever put into the queues.
func (f *Flow) sent() (n uint64) {
	for _, l := range f.lanes {
		n += l.Position()
	}
	return n
}

// ReadPacer paces the reading of one connection from the node. The goroutine that reads uses it:
//
//	p.Begin()
//	… read a piece; between its messages, call Pause if PauseDue says so …
//	p.Arrived(n)
//	p.Pause(…)
//	p.End()
type ReadPacer struct {
	flow    *Flow
	sent    uint64 // messages to the node when the last piece began
	replied bool   // messages were sent during the piece before

	pausedAt, yieldedAt uint64 // messages that had been read then
}

// Reader returns a pacer for a new connection from the node.
func (f *Flow) Reader() ReadPacer { return ReadPacer{flow: f} }

// Begin starts a piece.
func (p *ReadPacer) Begin() {
	sent := p.flow.sent()
	p.replied, p.sent = sent != p.sent, sent
	p.flow.reading.Add(1)
}

// PauseDue reports whether reading pauses after the connection's nth message. The count begins at the last pause, so that
// the answers to a small piece go out in one write.
func (p *ReadPacer) PauseDue(n uint64) bool { return n-p.pausedAt >= turnEvery }

// Pause lets the receivers of the first n messages run if that pays off, and writes the messages that were sent meanwhile.
// yield has to deliver what has been read, and to yield the processor.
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

// Arrived notes how many messages the piece had.
func (p *ReadPacer) Arrived(n uint64) {
	if single := n == 1; p.flow.single.Load() != single {
		p.flow.single.Store(single)
	}
}

// End ends the piece.
func (p *ReadPacer) End() {
	if p.flow.reading.Add(-1) == 0 {
		p.flow.writeDeferred()
	}
}
