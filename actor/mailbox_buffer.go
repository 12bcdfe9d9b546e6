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
	mu        sync.Mutex  // guards in, arrived, uncharged and long
	in        []envelope  // the segment being filled
	arrived   int32       // messages in the senders' segments
	uncharged int32       // their bytes that the account doesn't know; negative: charged in advance
	firstIn   [1]envelope // the memory of a first segment

	out      []envelope   // the consumer's segment
	next     int32        // index of the first message of out
	taken    atomic.Int32 // messages in out and in long.more
	long     *backlog     // set once one segment wasn't enough, or bytes were charged
	firstOut [1]envelope  // the memory of the other first segment
}

func newBuffer() *buffer {
	b := &buffer{}
	b.in, b.out = b.firstIn[:0], b.firstOut[:0]
	return b
}

// backlog holds the additional segments of a mailbox that needs more than one.
type backlog struct {
	filled [][]envelope // the senders' full segments, oldest first
	more   [][]envelope // the consumer's segments after out, oldest first
	passed int          // how many segments of more were consumed; they are nil

	charges *charges // nil until bytes are charged
}

// rest returns the segments that the consumer has not started.
func (b *backlog) rest() [][]envelope { return b.more[b.passed:] }

// pass removes the first of those segments and returns it.
func (b *backlog) pass() []envelope {
	segment := b.more[b.passed]
	b.more[b.passed] = nil
	b.passed++
	return segment
}

const (
	// maxSegment is the size of a full segment, in messages. All mailboxes share a pool
	// of them: an actor without messages keeps none.
	maxSegment = 512
	// maxSmall bounds the size of the segments that an actor keeps. The first has room for
	// one message, and each further one is widening times as large.
	maxSmall = 64
	widening = 8
)

// segments is the pool of unused full-sized segments.
var segments = sync.Pool{New: func() any { return new([maxSegment]envelope) }}

func newSegment() []envelope { return segments.Get().(*[maxSegment]envelope)[:0] }

// emptied returns what the mailbox keeps of a segment whose messages were all taken.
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

// widen makes room in the senders' full segment.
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

// appendAll copies messages to the senders' segments.
func (b *buffer) appendAll(envs []envelope) {
	for len(envs) > 0 {
		if len(b.in) == cap(b.in) {
			b.widen()
		}
		n := min(len(envs), cap(b.in)-len(b.in))
		b.in, envs = append(b.in, envs[:n]...), envs[n:]
	}
}

// exchange appends a full-sized segment, and returns an empty one.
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

// advance replaces the consumer's empty segment with the next one. It reports whether the
// consumer has taken the senders' segments for that.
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

// prepend puts messages in front of the consumer's segment.
func (b *buffer) prepend(envs []envelope) {
	if int(b.next) < len(b.out) {
		l := b.backlog()
		l.more, l.passed = append([][]envelope{b.out[b.next:]}, l.rest()...), 0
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
