package queue

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/remote/internal/proto"
)

// Queue is what the association with a node needs of each of its queues. All methods are safe for
// concurrent use. Frames are returned without their length.
type Queue interface {
	// Write appends a frame of the protocol itself, which is for the current connection
	// only. It returns false if the queue is full.
	Write(frame []byte) bool
	// Open attaches a stream to peer, which takes messages in form f. It returns messages
	// that found no room in that form, and messages that are larger than the peer takes
	// on this stream.
	Open(s *Stream, peer proto.Identity, f *proto.Form) (dropped, tooLarge [][]byte)
	// Close detaches the stream. It reports whether messages wait, and returns those that
	// found no room once they named actors by path instead of by index.
	Close() (waiting bool, dropped [][]byte)
	// Detach takes stream s away, so that it can be drained and replaced. It returns how many
	// pings s has taken, or false if s isn't the stream of the queue.
	Detach(s *Stream) (pings uint64, ok bool)
	// Attach undoes Detach.
	Attach(s *Stream)
	// CloseUnused detaches the stream if nothing was put since the last call, and reports
	// whether it did. Later messages wait for another stream.
	CloseUnused() bool
	// Idle notes that the association no longer wants a stream for the queue. It reports
	// whether something was put meanwhile; then the association has to want one again.
	Idle() bool
	HasPending() bool
	// Take returns what to write next on stream s, in non-empty pieces.
	Take(s *Stream) [][]byte
	// Drop removes the messages for an incarnation, and returns them. uid 0 means all
	// messages.
	Drop(uid uint64) [][]byte
	// Pings returns how many pings the stream has taken.
	Pings() uint64
	// End removes all messages, and returns them. From then on the queue refuses
	// everything.
	End() [][]byte
	// Receipt returns a latch that opens when the other node has passed all messages put so far to their
	// receivers, or they are lost; nil if that is so already. If the queue's stream has broken, its messages may
	// still arrive until the next stream is open; broken says whether to wait for that. demand is as in [Result].
	Receipt(broken bool) (read *actor.Latch, demand bool)
	// Answered notes how many pongs have arrived on stream s.
	Answered(s *Stream, pongs uint64)
	// Position returns how many messages were put since the start.
	Position() uint64
	// Load returns how many messages and bytes wait.
	Load() (messages, bytes int)
}

// Mode says how a message competes for room in a queue.
type Mode uint8

const (
	// MayBlock says that the sender waits for room.
	MayBlock Mode = 1 << iota
	// Ask says that the message is the request of an ask, or the answer. Such messages may exceed the limit of a queue
	// until they amount to a quarter of the limit. So a sender that keeps the queue full of tells doesn't exclude them.
	Ask
	// Urgent says that the message may exceed the limit of a [Lane] by a sixteenth, besides the share of asks.
	Urgent
)

// fitsShareOfAsks reports whether a message of size bytes may exceed a limit. waiting is the bytes of asks in the queue.
func (m Mode) fitsShareOfAsks(size, waiting, limit int) bool {
	return m&Ask != 0 && (waiting+size <= limit/4 || waiting == 0 && size <= limit)
}

// Status says what became of a message.
type Status uint8

const (
	// Full means that there is no room.
	Full Status = iota
	// Queued means that the message will be sent.
	Queued
	// Stale means that the form of messages has changed: encode the message again.
	Stale
	// Ended means that nothing more is sent.
	Ended
	// Unrelated means that the message has no earlier one to follow in this queue.
	Unrelated
)

// Result is the outcome of putting a message, and what the caller has to do about it.
type Result struct {
	Status Status
	Demand bool         // tell the association that the queue needs a stream
	Retry  *actor.Latch // of Full: opens when it is worth trying again; nil: don't
	Inline InlineConn   // write on this connection, now
	Kept   bool         // the queue has kept the frame's buffer; Buffer is another one, or nil
	Buffer []byte
}

// Conn is what a queue needs of a connection: Flush tells it that there is something to
// write.
type Conn interface{ Flush() }

// InlineConn is implemented by a [Conn] that can write on the caller's goroutine.
type InlineConn interface{ FlushInline() }

// Stream is an open connection, as its queue sees it.
type Stream struct {
	Account

	conn   Conn
	inline InlineConn // nil: it can't
}

// Use sets the connection. Call it before the stream is opened on a queue.
func (s *Stream) Use(c Conn) {
	s.conn = c
	s.inline = asInline(c)
}

// writeNow writes on this goroutine if the connection can, and otherwise wakes the
// goroutine that writes.
func (s *Stream) writeNow() {
	if s.inline != nil {
		s.inline.FlushInline()
	} else {
		s.conn.Flush()
	}
}
