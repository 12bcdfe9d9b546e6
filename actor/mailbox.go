package actor

import (
	"sync/atomic"

	"github.com/troupe-go/troupe/internal/load/overload"
)

// envelope is a message in transit with its sender. It is passed by value.
type envelope struct {
	msg  any
	from *process
}

// mailbox is a queue with many senders and one consumer, the actor's turn. It also tracks whether a
// turn is due, which means scheduled or running.
//
// The sender that wakes an idle actor stores its message in the field first. All other messages are
// appended to a buffer, which exists only while the actor needs it. Sending therefore costs one
// atomic operation or one short lock, and normally no allocation.
type mailbox struct {
	// state holds the mailbox's status flags (turn scheduled, messages waiting, closed and so on)
	// in its low 8 bits, and the number of handled messages in the other bits.
	state atomic.Uint64
	// buffer holds the waiting messages, and may be nil. Any goroutine may create it, but only the
	// actor's turn removes it.
	buffer atomic.Pointer[buffer]
	// special, if not nil, is a priority queue that holds the messages in place of the usual
	// first-in, first-out buffer. It is used with the Mailbox option and with Config.MessageAges.
	special *priorityQueue

	// first is the message that woke the idle actor, and is valid if hasFirst is set. The sender
	// that set the due flag owns both fields until it schedules the turn, which owns them
	// afterwards.
	first    envelope
	hasFirst bool
	// releaseShift determines how often the sizes of dequeued messages are subtracted from the
	// system's total of mailbox bytes: every 2^(releaseShift-1) messages, or never if it is 0. Only
	// the actor's turn accesses it.
	releaseShift uint8
	// trimmed is the value of a slowly advancing counter, workerMonitor.period, when the mailbox
	// last tried to free its buffer. It limits those attempts to one per period. Only the actor's
	// turn accesses it.
	trimmed uint16
	// own is the number of queued messages that the runtime itself has sent. They don't count
	// towards the limit on the mailbox's length.
	own atomic.Int32
}

// The flags of a mailbox.
const (
	// due is set while a turn is scheduled or running. Whoever sets the flag must schedule the
	// turn.
	due = 1 << iota
	// filled is set while senders have appended messages that the turn hasn't collected yet. The
	// message in mailbox.first doesn't count.
	filled
	// held is set while the actor can't handle messages, as during Await. New messages then don't
	// schedule a turn.
	held
	// counted disables the fast paths, so that every message is checked and appended even if the
	// actor is idle. It is set if the mailbox is bounded or a priority queue, or the system has an
	// observer.
	counted
	// shut is set once the mailbox accepts no more messages.
	shut
	// timed requests a measurement of how long the next message waits in the mailbox.
	timed
	flagBits = 8
	flags    = 1<<flagBits - 1
)

// wakeUp tries the fast path for an idle actor: it stores env in m.first and marks a turn as due.
// If it returns true, the caller must schedule the turn. Otherwise the caller must push the
// message.
func (m *mailbox) wakeUp(env envelope) bool {
	s := m.state.Load()
	if s&flags != 0 || !m.state.CompareAndSwap(s, s|due) {
		return false
	}
	// No lock is needed: only one sender can set the due flag, and no turn runs until that sender
	// schedules it.
	m.first, m.hasFirst = env, true
	return true
}

// beginWith stores a message that the actor sends to itself while starting, without allocating a
// buffer. Many actors handle one such message and then stay idle. It returns false if the mailbox
// isn't empty, is closed, or must check each message.
func (m *mailbox) beginWith(env envelope) bool {
	if m.any() || m.special != nil || m.state.Load()&(counted|shut) != 0 {
		return false
	}
	m.first, m.hasFirst = env, true
	return true
}

// makeDue sets the mailbox's due flag, which records that the actor needs a turn. If it returns
// true, the caller must schedule that turn. It does nothing and returns false if the flag is
// already set. The parameter named not is a mask of further flags, any of which also prevents the
// change.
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

// settle adds handled to the message count at the end of a turn, and tries to mark the actor as
// idle. receptive tells whether the actor can handle messages. If it can and messages are waiting,
// settle returns false, and the caller must schedule another turn.
func (m *mailbox) settle(receptive bool, handled uint32) bool {
	for {
		s := m.state.Load()
		if receptive && (s&filled != 0 || m.hasCollected()) {
			m.count(handled)
			return false
		}
		next := (s &^ (due | held)) + uint64(handled)<<flagBits
		if !receptive {
			next |= held
		}
		// The swap fails if a sender has set filled since the load. That sender may have seen the
		// due flag and scheduled nothing, so the loop must check again.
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

// handled returns the published count of handled messages. A running turn updates that count only
// when it handles signals and when it finishes, so the result may lag.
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

// remove detaches the buffer b from the mailbox. It must be called on the actor's turn, with b.mu
// held.
func (m *mailbox) remove(b *buffer) {
	b.in = nil // zero capacity makes pushFast fail for senders that still have b
	m.buffer.Store(nil)
}

// pushFast appends env in the common case that the mailbox needs no checks and its current segment
// has free capacity. If it returns false, the caller must take the slow path.
func (m *mailbox) pushFast(env envelope, size int64, a *overload.Account) bool {
	b := m.buffer.Load()
	if b == nil || m.state.Load()&(counted|timed|shut) != 0 {
		return false
	}
	b.mu.Lock()
	n := len(b.in)
	fits := n < cap(b.in) && (size == 0 || b.spend(size, a.Slack()) || b.charge(a, env.msg, size, false))
	if fits {
		b.in = b.in[:n+1]
		b.in[n] = env
		m.arrive(b, 1)
	}
	b.mu.Unlock()
	return fits
}

// limits holds the limits on count and bytes that are checked when a message enters a mailbox.
type limits struct {
	most    int // maximum number of waiting messages; 0 means no bound
	account *overload.Account
	size    int64 // size of the message in bytes; 0 if bytes aren't limited
	force   bool  // whether to accept the message even beyond the byte limit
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

// ownGone decrements the count of the runtime's own messages in the mailbox, such as timer ticks,
// after one has been dequeued.
func (m *mailbox) ownGone() {
	if m.special == nil {
		m.own.Add(-1)
	}
}

// users returns how many user messages are waiting. The caller holds the lock.
func (m *mailbox) users(b *buffer) int { return b.length() - int(m.own.Load()) }

// lockOpen returns the buffer, locked, or nil if the mailbox is closed.
func (m *mailbox) lockOpen() *buffer {
	if m.isClosed() { // a stopped actor gets no new buffer
		return nil
	}
	// The mailbox may close while this sender waits for the lock. Check again afterwards, or the
	// message would be neither handled nor reported as a dead letter.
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

// appendAll appends either all of envs or none, and returns the number of appended messages. l.size
// is their total size.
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

// appendSegment adds the messages in segment, which has the capacity maxSegment, and returns how
// many were accepted: all or none. An unbounded mailbox that accepts them keeps segment instead of
// copying it, and returns an empty segment, other, for the caller to reuse.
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

// arrive records that n messages have been appended to b, and sets the flag that tells the actor's
// turn to collect them. The caller must hold b.mu.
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
	// Both rank and the report of an evicted message can run user code, so they are called outside
	// the lock.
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

// length returns the number of waiting messages. It is safe for concurrent use.
func (m *mailbox) length() int {
	n := m.firstCount()
	b := m.buffer.Load()
	if b == nil {
		return n
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return n + b.length()
}

// firstCount returns 1 if m.first holds a message, and otherwise 0.
//
// Another goroutine may be writing the flag. That is harmless, because it is a single byte, and the
// length of another actor's mailbox is out of date as soon as it has been read. An atomic flag would
// slow down every message to an idle actor, so the race detector is disabled here instead.
//
//go:norace
func (m *mailbox) firstCount() int {
	if m.hasFirst {
		return 1
	}
	return 0
}

// visit calls fn for each waiting message, under a lock, until fn returns false. It must be called
// on the actor's turn.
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

// hasCollected reports whether messages remain in m.first or in the batch that the actor is working
// through. It ignores messages that arrived after the actor took that batch. It must be called on
// the actor's turn.
func (m *mailbox) hasCollected() bool {
	if m.hasFirst {
		return true
	}
	b := m.buffer.Load()
	return b != nil && b.taken.Load() > 0
}

// any reports whether any message is waiting. It must be called on the actor's turn.
func (m *mailbox) any() bool { return m.hasCollected() || m.state.Load()&filled != 0 }

// pop removes and returns the next message, or returns false if there is none. It must be called on
// the actor's turn.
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

// putBack makes env, which pop has just returned, the next message again. Like the message that wakes
// an idle actor, it doesn't count towards the mailbox's limits. It must be called on the actor's turn.
func (m *mailbox) putBack(env envelope) { m.first, m.hasFirst = env, true }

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

// advance makes the next slice of waiting messages available in b.out, after the actor has read the
// current slice. It returns false if no message is waiting.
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

// trim frees the buffer if the mailbox is empty, so that an actor doesn't keep the memory of its
// largest burst forever. It is called at the end of a turn, at most once for each value of
// workerMonitor.period.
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

// prepend puts envs in front of all other messages. They count against the limits, but are never
// refused. It must be called on the actor's turn.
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

// close makes the mailbox refuse further messages, and returns the waiting ones. It must be called
// on the actor's turn.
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
