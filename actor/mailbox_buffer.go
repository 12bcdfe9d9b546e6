package actor

import (
	"slices"
	"sync"
	"sync/atomic"
)

// buffer holds the messages that wait in a mailbox. Senders append them to a segment. The
// consumer takes all segments at once when it has used up its own, so a long backlog is never
// copied.
//
// The senders' fields and the consumer's fields have a cache line each: with 128 bytes, a buffer
// is aligned to cache lines.
type buffer struct {
	// mu guards the fields that senders write: buffer.in, buffer.arrived, buffer.uncharged and
	// buffer.long.
	mu sync.Mutex
	in []envelope // slice to which senders append new messages
	// arrived is the number of messages that senders have added since the actor last took a batch
	// of messages from the mailbox.
	arrived int32
	// uncharged is the size in bytes of the appended messages that haven't been added to the
	// system's total of mailbox bytes yet. It is negative if bytes were added to that total in
	// advance.
	uncharged int32
	// firstIn is the initial backing array of the slice to which senders append. It saves an
	// allocation.
	firstIn [1]envelope

	out  []envelope // slice of messages that the actor is working through
	next int32      // index of the next message to handle in buffer.out
	// taken is the number of messages that remain in the batch that the actor is working through
	// (buffer.out and backlog.more).
	taken atomic.Int32
	// long holds the further slices of messages of a long mailbox, and the count of its bytes. It
	// is nil until either is needed.
	long *backlog
	// firstOut is the initial backing array of the slice from which the actor reads. It saves an
	// allocation.
	firstOut [1]envelope
}

func newBuffer() *buffer {
	b := &buffer{}
	b.in, b.out = b.firstIn[:0], b.firstOut[:0]
	return b
}

// backlog holds the overflow of a mailbox whose messages don't fit into one slice, and the
// mailbox's byte accounting.
type backlog struct {
	// filled holds the slices of messages that senders have filled and the actor hasn't taken yet,
	// oldest first.
	filled [][]envelope
	// more holds the slices of messages that the actor has taken, and will read after its current
	// slice, oldest first.
	more [][]envelope
	// passed is the index of the next unread slice of messages in backlog.more; earlier entries are
	// nil.
	passed int

	charges *charges // the mailbox's byte accounting; nil until bytes are charged
}

// rest returns the slices of messages that the actor has taken, but hasn't begun to read.
func (b *backlog) rest() [][]envelope { return b.more[b.passed:] }

// pass removes and returns the oldest slice of messages that the actor has taken, but hasn't begun
// to read.
func (b *backlog) pass() []envelope {
	segment := b.more[b.passed]
	b.more[b.passed] = nil
	b.passed++
	return segment
}

// putBack makes segment the one that pass returns next.
func (b *backlog) putBack(segment []envelope) {
	if b.passed == 0 { // leave space in front, so that a series of calls doesn't copy the rest each time
		b.passed = len(b.more) + 1
		b.more = append(make([][]envelope, b.passed, b.passed+len(b.more)), b.more...)
	}
	b.passed--
	b.more[b.passed] = segment
}

const (
	// maxSegment is the capacity of a full-sized segment, in messages. These segments are returned
	// to a shared pool after use, so that idle actors don't keep them.
	maxSegment = 512
	// maxSmall is the capacity of the largest segment that a mailbox keeps for reuse. A segment
	// starts with a capacity of one message, and grows by the factor widening.
	maxSmall = 64
	widening = 8
)

// segments is the pool of unused full-sized segments.
var segments = sync.Pool{New: func() any { return new([maxSegment]envelope) }}

func newSegment() []envelope { return segments.Get().(*[maxSegment]envelope)[:0] }

// emptied recycles a segment whose messages have all been consumed. It returns a small segment with
// length 0 for reuse, and nil for a larger one. A full-sized segment goes back to the pool.
func emptied(segment []envelope) []envelope {
	if cap(segment) <= maxSmall {
		return segment[:0]
	}
	if cap(segment) == maxSegment {
		segments.Put((*[maxSegment]envelope)(segment[:maxSegment]))
	}
	return nil
}

// The callers of the methods below hold the lock.

// length returns how many messages are waiting.
func (b *buffer) length() int { return int(b.arrived + b.taken.Load()) }

func (b *buffer) backlog() *backlog {
	if b.long == nil {
		b.long = &backlog{}
	}
	return b.long
}

// widen provides free capacity when b.in is full. It grows the segment or, at the maximum size,
// starts a new one.
func (b *buffer) widen() {
	old := b.in
	switch n := cap(old); {
	case n < maxSmall:
		b.in = append(make([]envelope, 0, max(n*widening, 1)), old...)
		clear(old) // it may be part of the buffer, and would keep the messages alive
	case n < maxSegment:
		b.in = append(newSegment(), old...)
	default:
		b.backlog().filled = append(b.backlog().filled, old)
		b.in = newSegment()
	}
}

// appendAll copies envs to the end of the waiting messages, and grows the buffer as needed.
func (b *buffer) appendAll(envs []envelope) {
	for len(envs) > 0 {
		if len(b.in) == cap(b.in) {
			b.widen()
		}
		n := min(len(envs), cap(b.in)-len(b.in))
		b.in, envs = append(b.in, envs[:n]...), envs[n:]
	}
}

// exchange takes ownership of segment, queues it behind the waiting messages, and returns an empty
// full-sized segment for the caller to reuse.
func (b *buffer) exchange(segment []envelope) []envelope {
	old := b.in
	b.in = segment
	switch {
	case len(old) > 0:
		b.backlog().filled = append(b.backlog().filled, old)
	case cap(old) == maxSegment:
		return old
	}
	return newSegment()
}

// advance replaces b.out, the slice of messages that the actor has finished reading, with the next
// slice. The actor takes messages from its mailbox in batches, and a large batch consists of
// several slices. If the current batch has another slice, advance moves to it and returns false.
// Otherwise it takes all newly arrived messages as the next batch, and returns true.
func (b *buffer) advance() (took bool) {
	l := b.long
	switch {
	case l != nil && len(l.rest()) > 0:
		b.out = l.pass()
		return false
	case l != nil && len(l.filled) > 0:
		l.more, l.filled, l.passed = append(l.filled, b.in), l.more[:0], 0
		b.in, b.out = b.out, l.pass()
	default:
		b.in, b.out = b.out, b.in
	}
	b.taken.Add(b.arrived)
	b.arrived = 0
	return true
}

// prepend puts envs in front of all waiting messages, so that the actor reads them next.
func (b *buffer) prepend(envs []envelope) {
	if int(b.next) < len(b.out) {
		b.backlog().putBack(b.out[b.next:])
	}
	b.out, b.next = envs, 0
	b.taken.Add(int32(len(envs)))
}

// drain appends the waiting messages to all, oldest first. The buffer can't be used afterwards.
func (b *buffer) drain(all []envelope) []envelope {
	b.arrived = 0
	b.taken.Store(0)
	return b.appendTo(all)
}

// appendTo appends the waiting messages to all, oldest first.
func (b *buffer) appendTo(all []envelope) []envelope {
	all = append(all, b.out[b.next:]...)
	if b.long != nil {
		for _, segment := range slices.Concat(b.long.rest(), b.long.filled) {
			all = append(all, segment...)
		}
	}
	return append(all, b.in...)
}

// visit calls fn for the waiting messages, oldest first, until fn returns false.
func (b *buffer) visit(fn func(envelope) bool) {
	more := visitAll(fn, b.out[b.next:])
	if more && b.long != nil {
		more = visitAll(fn, b.long.rest()...) && visitAll(fn, b.long.filled...)
	}
	if more {
		visitAll(fn, b.in)
	}
}

// visitAll calls fn for the messages of the segments, and reports whether fn has always returned true.
func visitAll(fn func(envelope) bool, parts ...[]envelope) bool {
	for _, segment := range parts {
		for _, env := range segment {
			if !fn(env) {
				return false
			}
		}
	}
	return true
}
