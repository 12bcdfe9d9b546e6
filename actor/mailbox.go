package actor

import (
	"sync"
	"sync/atomic"
)

// envelope is a message in transit with its sender. It is passed by value.
type envelope struct {
	msg  any
	from *process
}

// mailbox is a queue with many senders and one consumer, the actor's turn. It also tracks
// whether a turn is due.
//
// The message that wakes an idle actor goes into a separate field, written by the sender
// that made the turn due. All other messages are appended to a segment. The consumer
// takes all segments at once when it has used up its own. So a message costs one atomic
// operation or one short lock and no allocation, and a long backlog is never copied.
type mailbox struct {
	state   atomic.Uint64 // flags in the low bits, the number of handled messages above them
	mu      sync.Mutex
	arrived int32          // messages in the senders' segments
	own     atomic.Int32   // the runtime's own messages among all; a bound ignores them
	in      []envelope     // the segment being filled
	long    *backlog       // set once one segment wasn't enough
	special *priorityQueue // replaces the segments if set

	// The message that made the turn due, if hasFirst. Both fields belong to the sender
	// that made the turn due, and then to the turn.
	first    envelope
	hasFirst bool
	trimmed  uint32 // the period of the last trim; belongs to the turn

	// The consumer writes these fields with every message, so they are on another cache
	// line than the senders' fields.
	out   []envelope   // the consumer's segment
	next  int32        // index of the first message of out
	taken atomic.Int32 // messages in out and in long.more
}

// The flags of a mailbox.
const (
	// due: a turn is running or must be scheduled. Setting the flag obliges the setter to
	// schedule the turn.
	due = 1 << iota
	// filled: there are appended messages; first doesn't count.
	filled
	// held: the actor can't take messages now, so new ones make no turn due.
	held
	// counted: all messages are appended, even those that find the actor idle.
	counted
	// shut: the mailbox accepts no more messages.
	shut
	// timed: measure how long the next message waits.
	timed
	flagBits = 8
	flags    = 1<<flagBits - 1
)

// backlog holds the additional segments of a mailbox that needs more than one.
type backlog struct {
	filled [][]envelope // the senders' full segments, oldest first
	more   [][]envelope // the consumer's segments after out, oldest first
	passed int          // how many segments of more were consumed; they are nil
}

// rest returns the segments that the consumer has not started.
func (b *backlog) rest() [][]envelope { return b.more[b.passed:] }

const (
	// segmentMax is the size of a full segment, in messages. All mailboxes share a pool
	// of them: an actor without messages keeps none.
	segmentMax = 512
	// smallMin and smallMax bound the size of the segments that an actor keeps. Each is
	// widening times as large as the one before.
	smallMin, smallMax = 1, 64
	widening           = 8
)

// segments is the pool of unused full-sized segments.
var segments = sync.Pool{New: func() any { return new([segmentMax]envelope) }}

func newSegment() []envelope { return segments.Get().(*[segmentMax]envelope)[:0] }

// emptied returns what the mailbox keeps of a segment whose messages were all taken.
func emptied(segment []envelope) []envelope {
	if cap(segment) <= smallMax {
		return segment[:0]
	}
	if cap(segment) == segmentMax {
		segments.Put((*[segmentMax]envelope)(segment[:segmentMax]))
	}
	return nil
}

// wakeUp hands a message to an idle actor. If it succeeds, the caller must schedule the
// turn; if not, the caller must push the message.
func (m *mailbox) wakeUp(env envelope) bool {
	s := m.state.Load()
	if s&flags != 0 || !m.state.CompareAndSwap(s, s|due) {
		return false
	}
	m.first, m.hasFirst = env, true
	return true
}

// beginWith is wakeUp for a message that the actor sends itself while it starts. It fails if
// the mailbox isn't empty. Many actors begin with such a message and then rest; their
// mailboxes need no segment.
func (m *mailbox) beginWith(env envelope) bool {
	if m.any() || m.special != nil || m.state.Load()&(counted|shut) != 0 {
		return false
	}
	m.first, m.hasFirst = env, true
	return true
}

// makeDue marks a turn as due, unless one already is or a flag in not is set. If it
// succeeds, the caller must schedule the turn.
func (m *mailbox) makeDue(not uint64) bool {
	for {
		s := m.state.Load()
		if s&(due|not) != 0 {
			return false
		}
		if m.state.CompareAndSwap(s, s|due) {
			return true
		}
	}
}

// settle ends a turn that has handled the given number of messages. It returns false, and
// the turn must go on, if the actor is receptive and there are messages.
func (m *mailbox) settle(receptive bool, handled uint32) bool {
	for {
		s := m.state.Load()
		if receptive && (s&filled != 0 || m.rest()) {
			m.count(handled)
			return false
		}
		next := (s &^ (due | held)) + uint64(handled)<<flagBits
		if !receptive {
			next |= held
		}
		if m.state.CompareAndSwap(s, next) {
			return true
		}
	}
}

// count adds to the number of handled messages.
func (m *mailbox) count(handled uint32) {
	if handled > 0 {
		m.state.Add(uint64(handled) << flagBits)
	}
}

// busy reports whether a turn is running or due.
func (m *mailbox) busy() bool { return m.state.Load()&(due|shut) == due }

// handled returns how many messages were handled up to the end of the last turn.
func (m *mailbox) handled() uint64 { return m.state.Load() >> flagBits }

// push appends a message. It fails if the mailbox is closed or already holds most
// messages; a most of 0 means no bound.
func (m *mailbox) push(env envelope, most int) error {
	if m.special != nil {
		return m.pushSpecial(env)
	}
	return m.append(env, most)
}

// pushOwn appends a message of the runtime itself, which ignores bound and priority.
func (m *mailbox) pushOwn(env envelope) error {
	if m.special == nil {
		m.own.Add(1)
		return m.append(env, 0)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	err := m.special.pushOwn(env)
	if err == nil {
		m.arrive(1)
	}
	return err
}

// ownGone records that a message added by pushOwn was taken out.
func (m *mailbox) ownGone() {
	if m.special == nil {
		m.own.Add(-1)
	}
}

// users returns how many user messages are waiting. The caller holds the lock.
func (m *mailbox) users() int { return int(m.arrived + m.taken.Load() - m.own.Load()) }

func (m *mailbox) append(env envelope, most int) error {
	m.mu.Lock()
	if m.isClosed() {
		m.mu.Unlock()
		return ErrStopped
	}
	if most > 0 && m.users() >= most {
		m.mu.Unlock()
		return ErrMailboxFull
	}
	if len(m.in) == cap(m.in) {
		m.widen()
	}
	m.in = append(m.in, env)
	m.arrive(1)
	m.mu.Unlock()
	return nil
}

// appendAll appends as many of the messages as the mailbox accepts, from the first on,
// and returns their number.
func (m *mailbox) appendAll(envs []envelope, most int) (taken int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isClosed() {
		return 0
	}
	if most > 0 {
		envs = envs[:min(len(envs), max(most-m.users(), 0))]
	}
	for taken < len(envs) {
		if len(m.in) == cap(m.in) {
			m.widen()
		}
		n := min(len(envs)-taken, cap(m.in)-len(m.in))
		m.in = append(m.in, envs[taken:taken+n]...)
		taken += n
	}
	if taken > 0 {
		m.arrive(int32(taken))
	}
	if most > 0 {
		for _, env := range envs[:taken] {
			if endsActor(env.msg) {
				m.own.Add(1)
			}
		}
	}
	return taken
}

// appendSegment is appendAll for a full-sized segment. Unless the mailbox is bounded or
// closed, it keeps the segment and returns an empty one in exchange.
func (m *mailbox) appendSegment(segment []envelope, most int) (taken int, other []envelope) {
	if most > 0 {
		return m.appendAll(segment, most), nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isClosed() {
		return 0, nil
	}
	switch {
	case len(m.in) > 0:
		if m.long == nil {
			m.long = &backlog{}
		}
		m.long.filled = append(m.long.filled, m.in)
	case cap(m.in) == segmentMax:
		other = m.in
	}
	m.in = segment
	m.arrive(int32(len(segment)))
	if other == nil {
		other = newSegment()
	}
	return len(segment), other
}

// arrive counts n messages from the senders. The caller holds the lock.
func (m *mailbox) arrive(n int32) {
	m.arrived += n
	if m.state.Load()&filled == 0 {
		m.state.Or(filled)
	}
}

// widen makes room in the senders' full segment. The caller holds the lock.
func (m *mailbox) widen() {
	switch n := cap(m.in); {
	case n < smallMax:
		m.in = append(make([]envelope, 0, max(n*widening, smallMin)), m.in...)
	case n < segmentMax:
		m.in = append(newSegment(), m.in...)
	default:
		if m.long == nil {
			m.long = &backlog{}
		}
		m.long.filled = append(m.long.filled, m.in)
		m.in = newSegment()
	}
}

func (m *mailbox) pushSpecial(env envelope) error {
	if _, ask := untraced(env.msg).(Identify); ask { // the runtime answers it, so it has no priority
		if m.special.full() {
			return ErrMailboxFull
		}
		return m.pushOwn(env)
	}
	priority, size := m.special.rank(env.msg), m.special.size(env.msg)
	m.mu.Lock()
	evicted, err := m.special.push(env, priority, size)
	if err == nil && evicted == nil {
		m.arrive(1)
	}
	m.mu.Unlock()
	if evicted != nil {
		m.special.evicted(*evicted)
	}
	return err
}

// length returns how many messages are waiting, without the one that made the turn due.
func (m *mailbox) length() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return int(m.arrived + m.taken.Load())
}

// rest reports whether the consumer holds messages. Only the consumer may call it.
func (m *mailbox) rest() bool { return m.hasFirst || m.taken.Load() > 0 }

// any reports whether there are messages. Only the consumer may call it.
func (m *mailbox) any() bool { return m.rest() || m.state.Load()&filled != 0 }

// pop takes the oldest message. Only the consumer may call it.
func (m *mailbox) pop() (envelope, bool) {
	if m.hasFirst {
		env := m.first
		m.first, m.hasFirst = envelope{}, false
		return env, true
	}
	if m.special != nil {
		return m.popSpecial()
	}
	if int(m.next) == len(m.out) {
		if cap(m.out) <= smallMax && m.state.Load()&filled == 0 && m.taken.Load() == 0 {
			return envelope{}, false // nothing to take, and no segment to give back
		}
		if !m.advance() {
			return envelope{}, false
		}
	}
	env := m.out[m.next]
	m.out[m.next] = envelope{}
	m.next++
	m.taken.Add(-1)
	return env, true
}

func (m *mailbox) popSpecial() (envelope, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	env, ok := m.special.pop()
	if ok {
		if m.arrived--; m.arrived == 0 {
			m.state.And(^uint64(filled))
		}
	}
	return env, ok
}

// advance moves to the next segment. It returns false if there is none.
func (m *mailbox) advance() bool {
	used := emptied(m.out)
	m.out, m.next = used, 0
	if !m.any() {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if b := m.long; b != nil {
		if len(b.rest()) == 0 && len(b.filled) > 0 {
			b.more, b.filled, b.passed = append(b.filled, m.in), b.more[:0], 0
			m.in, used = used, nil
			m.take()
		}
		if len(b.rest()) > 0 {
			m.out, b.more[b.passed] = b.more[b.passed], nil
			b.passed++
			return true
		}
	}
	m.out, m.in = m.in, used
	m.take()
	return true
}

// trim gives the segments back if the mailbox is empty. Otherwise every actor would keep the
// room of its largest burst. A turn ends with it when a new period has begun since the last
// time.
func (m *mailbox) trim(period uint32) {
	m.trimmed = period
	if m.any() {
		return
	}
	emptied(m.out)
	m.out, m.next = nil, 0
	m.mu.Lock()
	if len(m.in) == 0 {
		m.in = nil
	}
	m.mu.Unlock()
}

// take moves the senders' messages to the consumer's count. The caller holds the lock.
func (m *mailbox) take() {
	m.taken.Add(m.arrived)
	m.arrived = 0
	m.state.And(^uint64(filled))
}

// prepend puts messages in front of all others. Only the consumer may call it.
func (m *mailbox) prepend(envs []envelope) {
	if m.hasFirst {
		envs = append(envs, m.first)
		m.first, m.hasFirst = envelope{}, false
	}
	if m.special != nil {
		front := m.special.measured(envs)
		m.mu.Lock()
		m.special.prepend(front)
		m.arrive(int32(len(envs)))
		m.mu.Unlock()
		return
	}
	if int(m.next) < len(m.out) {
		m.mu.Lock()
		if m.long == nil {
			m.long = &backlog{}
		}
		m.long.more, m.long.passed = append([][]envelope{m.out[m.next:]}, m.long.rest()...), 0
		m.mu.Unlock()
	}
	m.out, m.next = envs, 0
	m.taken.Add(int32(len(envs)))
}

// close makes the mailbox refuse further messages and returns the waiting ones. Only the
// consumer may call it.
func (m *mailbox) close() []envelope {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state.Or(shut)
	var rest []envelope
	if m.hasFirst {
		rest = append(rest, m.first)
		m.first, m.hasFirst = envelope{}, false
	}
	if m.special != nil {
		rest = append(rest, m.special.close()...)
	}
	rest = append(rest, m.out[m.next:]...)
	if m.long != nil {
		for _, segment := range append(m.long.rest(), m.long.filled...) {
			rest = append(rest, segment...)
		}
	}
	rest = append(rest, m.in...)
	m.in, m.long = nil, nil
	m.out, m.next = nil, 0
	m.arrived = 0
	m.own.Store(0)
	m.taken.Store(0)
	m.state.And(^uint64(filled))
	return rest
}

// isClosed reports whether the mailbox refuses all messages.
func (m *mailbox) isClosed() bool { return m.state.Load()&shut != 0 }
