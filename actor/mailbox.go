package actor

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/base/overload"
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
// that made the turn due. All other messages are appended to a buffer, which an actor has
// only while it needs one. So a message costs one atomic operation or one short lock, and no
// allocation.
type mailbox struct {
	state   atomic.Uint64          // flags in the low bits, the number of handled messages above them
	buffer  atomic.Pointer[buffer] // any goroutine may create the buffer; only the consumer removes it
	special *priorityQueue         // replaces the buffer's segments if set

	// The message that made the turn due, if hasFirst. Both fields belong to the sender
	// that made the turn due, and then to the turn.
	first    envelope
	hasFirst bool
	owes     uint8        // n > 0: the consumer releases charged bytes every 2^(n-1) messages; belongs to the turn
	trimmed  uint16       // the period of the last trim; belongs to the turn
	own      atomic.Int32 // the runtime's own messages among all; a bound ignores them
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
	// counted: all messages are checked and appended, even those that find the actor idle. The
	// mailbox has a bound or is special, or the system has an observer.
	counted
	// shut: the mailbox accepts no more messages.
	shut
	// timed: measure how long the next message waits.
	timed
	flagBits = 8
	flags    = 1<<flagBits - 1
)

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
// mailboxes need no buffer.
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

func (m *mailbox) count(handled uint32) {
	if handled > 0 {
		m.state.Add(uint64(handled) << flagBits)
	}
}

// busy reports whether a turn is running or due.
func (m *mailbox) busy() bool { return m.state.Load()&(due|shut) == due }

// handled returns how many messages were handled up to the end of the last turn.
func (m *mailbox) handled() uint64 { return m.state.Load() >> flagBits }

// lock returns the buffer, locked. It creates the buffer if there is none.
func (m *mailbox) lock() *buffer {
	for {
		b := m.buffer.Load()
		if b == nil {
			m.buffer.CompareAndSwap(nil, newBuffer())
			continue
		}
		b.mu.Lock()
		if m.buffer.Load() == b {
			return b
		}
		b.mu.Unlock() // the consumer has removed this buffer in the meantime
	}
}

// remove takes the buffer out of the mailbox. The caller is the consumer and holds the lock.
func (m *mailbox) remove(b *buffer) {
	b.in = nil // without room, the buffer refuses the senders in pushFast that still refer to it
	m.buffer.Store(nil)
}

// pushFast is push for the common case: the message needs no check, and the senders' segment has
// room. It reports whether it has appended the message.
func (m *mailbox) pushFast(env envelope, size int64, a *overload.Account) bool {
	b := m.buffer.Load()
	if b == nil || m.state.Load()&(counted|timed|shut) != 0 {
		return false
	}
	b.mu.Lock()
	n := len(b.in)
	room := n < cap(b.in) && (size == 0 || b.spend(size, a.Slack()) || b.charge(a, env.msg, size, false))
	if room {
		b.in = b.in[:n+1]
		b.in[n] = env
		m.arrive(b, 1)
	}
	b.mu.Unlock()
	return room
}

// limits are what a message has to respect to enter a mailbox.
type limits struct {
	most    int // messages; 0: no bound
	account *overload.Account
	size    int64 // of the message; 0: the account has no limit
	force   bool  // the account counts the message, but doesn't refuse it
}

// push appends a message. It fails if the mailbox is closed, or the message exceeds a limit.
func (m *mailbox) push(env envelope, l limits) error {
	if m.special != nil {
		return m.pushSpecial(env, l)
	}
	return m.append(env, l)
}

// pushOwn appends a message of the runtime itself, which ignores bound and priority.
func (m *mailbox) pushOwn(env envelope) error {
	if m.special == nil {
		m.own.Add(1)
		return m.append(env, limits{})
	}
	b := m.lock()
	defer b.mu.Unlock()
	err := m.special.pushOwn(env)
	if err == nil {
		m.arrive(b, 1)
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
func (m *mailbox) users(b *buffer) int { return b.length() - int(m.own.Load()) }

// lockOpen is lock, but returns nil if the mailbox is closed.
func (m *mailbox) lockOpen() *buffer {
	if m.isClosed() { // a stopped actor gets no new buffer
		return nil
	}
	b := m.lock()
	if m.isClosed() {
		b.mu.Unlock()
		return nil
	}
	return b
}

func (m *mailbox) append(env envelope, l limits) error {
	b := m.lockOpen()
	if b == nil {
		return ErrStopped
	}
	if l.most > 0 && m.users(b) >= l.most {
		b.mu.Unlock()
		return ErrMailboxFull
	}
	if l.size > 0 && !b.charge(l.account, env.msg, l.size, l.force) {
		b.mu.Unlock()
		return errOverBudget
	}
	if len(b.in) == cap(b.in) {
		b.widen()
	}
	b.in = append(b.in, env)
	m.arrive(b, 1)
	b.mu.Unlock()
	return nil
}

// appendAll appends the messages if the mailbox accepts all of them, and returns their number or 0.
// l has the size of all of them.
func (m *mailbox) appendAll(envs []envelope, l limits) int {
	b := m.lockOpen()
	if b == nil {
		return 0
	}
	defer b.mu.Unlock()
	if l.most > 0 && len(envs) > l.most-m.users(b) || l.size > 0 && !b.charge(l.account, nil, l.size, false) {
		return 0
	}
	if l.most > 0 {
		for _, env := range envs {
			if endsActor(env.msg) {
				m.own.Add(1)
			}
		}
	}
	if len(envs) > 0 {
		b.appendAll(envs)
		m.arrive(b, int32(len(envs)))
	}
	return len(envs)
}

// appendSegment is appendAll for a full-sized segment. Unless the mailbox is bounded or
// closed, it keeps the segment and returns an empty one in exchange.
func (m *mailbox) appendSegment(segment []envelope, l limits) (taken int, other []envelope) {
	if l.most > 0 {
		return m.appendAll(segment, l), nil
	}
	b := m.lockOpen()
	if b == nil {
		return 0, nil
	}
	defer b.mu.Unlock()
	if l.size > 0 && !b.charge(l.account, nil, l.size, false) {
		return 0, nil
	}
	other = b.exchange(segment)
	m.arrive(b, int32(len(segment)))
	return len(segment), other
}

// arrive counts n messages from the senders. The caller holds the lock.
func (m *mailbox) arrive(b *buffer, n int32) {
	b.arrived += n
	if m.state.Load()&filled == 0 {
		m.state.Or(filled)
	}
}

func (m *mailbox) pushSpecial(env envelope, l limits) error {
	if _, ask := untraced(env.msg).(Identify); ask { // the runtime answers it, so it has no priority
		if m.special.full() {
			return ErrMailboxFull
		}
		return m.pushOwn(env)
	}
	priority := m.special.rank(env.msg)
	b := m.lock()
	evicted, err := m.special.push(env, priority, l)
	if err == nil && evicted == nil {
		m.arrive(b, 1)
	}
	b.mu.Unlock()
	if evicted != nil {
		m.special.evicted(*evicted)
	}
	return err
}

// length returns how many messages are waiting, without the one that made the turn due.
func (m *mailbox) length() int {
	b := m.buffer.Load()
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.length()
}

// visit calls fn for the waiting messages, under a lock, until fn returns false. Only the consumer may call it.
func (m *mailbox) visit(fn func(envelope) bool) {
	if m.hasFirst && !fn(m.first) {
		return
	}
	if m.special != nil {
		m.special.visit(fn)
	} else if b := m.buffer.Load(); b != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.visit(fn)
	}
}

// rest reports whether the consumer holds messages. Only the consumer may call it.
func (m *mailbox) rest() bool {
	if m.hasFirst {
		return true
	}
	b := m.buffer.Load()
	return b != nil && b.taken.Load() > 0
}

// any reports whether there are messages. Only the consumer may call it.
func (m *mailbox) any() bool { return m.rest() || m.state.Load()&filled != 0 }

// pop takes the oldest message. Only the consumer may call it.
func (m *mailbox) pop() (envelope, bool) {
	if m.hasFirst {
		env := m.first
		m.first, m.hasFirst = envelope{}, false
		return env, true
	}
	b := m.buffer.Load()
	switch {
	case b == nil:
		return envelope{}, false
	case m.special != nil:
		return m.popSpecial(b)
	case int(b.next) == len(b.out) && !m.advance(b):
		return envelope{}, false
	}
	env := b.out[b.next]
	b.out[b.next] = envelope{}
	b.next++
	if m.isReleaseDue(b.taken.Add(-1)) {
		m.release(b)
	}
	return env, true
}

func (m *mailbox) popSpecial(b *buffer) (envelope, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	env, ok := m.special.pop()
	if ok {
		b.arrived--
		if b.arrived == 0 {
			m.state.And(^uint64(filled))
		}
	}
	return env, ok
}

// advance moves the consumer to the next segment. It returns false if there is none.
func (m *mailbox) advance(b *buffer) bool {
	if b.next > 0 {
		b.out, b.next = emptied(b.out), 0
	}
	if !m.any() {
		return false
	}
	b.mu.Lock()
	if b.advance() {
		m.takeCharges(b)
		m.state.And(^uint64(filled))
	}
	b.mu.Unlock()
	return true
}

// trim removes the buffer if the mailbox is empty. Otherwise every actor would keep the
// room of its largest burst. A turn ends with it when a new period has begun since the last
// time.
func (m *mailbox) trim(period uint16) {
	m.trimmed = period
	b := m.buffer.Load()
	if b == nil || m.any() {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.arrived == 0 {
		emptied(b.out)
		m.remove(b)
	}
}

// prepend puts messages in front of all others. They count against the limits, but are never refused.
// Only the consumer may call it.
func (m *mailbox) prepend(envs []envelope, sys *System) {
	if m.hasFirst {
		envs = append(envs, m.first)
		m.first, m.hasFirst = envelope{}, false
	}
	if m.special != nil {
		front := m.special.measured(envs, sys)
		b := m.lock()
		m.special.prepend(front)
		m.arrive(b, int32(len(envs)))
		b.mu.Unlock()
		return
	}
	size := sys.sizeOfAll(envs)
	b := m.lock()
	b.prepend(envs)
	if size > 0 {
		ch := b.chargesIn(sys.account)
		sys.account.Force(&ch.queue, size)
		ch.taken += size
		m.planRelease(b, ch)
	}
	b.mu.Unlock()
}

// close makes the mailbox refuse further messages and returns the waiting ones. Only the
// consumer may call it.
func (m *mailbox) close() []envelope {
	m.state.Or(shut) // first: a sender that creates a buffer after the check below finds this flag
	var rest []envelope
	if m.hasFirst {
		rest = append(rest, m.first)
		m.first, m.hasFirst = envelope{}, false
	}
	if m.special == nil && m.buffer.Load() == nil {
		return rest
	}
	b := m.lock()
	defer b.mu.Unlock()
	if m.special != nil {
		rest = append(rest, m.special.close()...)
	}
	rest = b.drain(rest)
	m.releaseAll(b)
	m.remove(b)
	m.own.Store(0)
	m.state.And(^uint64(filled))
	return rest
}

func (m *mailbox) isClosed() bool { return m.state.Load()&shut != 0 }
