package actor

import (
	"fmt"
	"math/bits"

	"github.com/troupe-go/troupe/internal/base/overload"
)

// Sizer is implemented by messages that know their size in bytes. See Config.MailboxBytes. Without such a method, a message
// counts with the lengths of the strings and slices in its own fields. The method is for messages that keep much data elsewhere,
// such as in a map or behind a pointer.
type Sizer interface{ MessageSize() int }

// errOverBudget is the error for a message for which the system's account of bytes has no room.
var errOverBudget error = overBudget{fmt.Errorf("%w: the receiver holds its share of Config.MailboxBytes, or of the memory", ErrMailboxFull)}

// overBudget is a full mailbox that also matches [ErrOverloaded].
type overBudget struct{ error }

func (e overBudget) Unwrap() []error { return []error{e.error, ErrOverloaded} }

// MailboxBytes returns how many bytes are waiting in all mailboxes, stashes and buffers, as estimated for
// Config.MailboxBytes, or 0 if there is no limit.
func (s *System) MailboxBytes() int64 { return s.account.Used() }

// openAccount creates the account of bytes.
func (s *System) openAccount(chosen int64) {
	s.account = overload.NewAccountIn(s.memory, s.clock.Now, chosen)
	s.limited = s.account.Limit() > 0
}

// sizeOf returns what a waiting message costs, or 0 if there is no limit. It may call the message's [Sizer], so it
// runs without any lock held.
func (s *System) sizeOf(msg any) int64 {
	if !s.limited {
		return 0
	}
	return s.measure(msg)
}

// sizeOf is System.sizeOf, but faster for the type that the actor usually gets.
func (c *cell) sizeOf(msg any) int64 {
	if !c.sys.limited {
		return 0
	}
	return c.measure(msg)
}

func (c *cell) measure(msg any) int64 {
	if shape := c.shape.Load(); shape.Has(msg) {
		return shape.SizeOf(msg)
	}
	return c.sys.measure(msg)
}

// noteShape remembers the type of a message. Senders call it only now and then, because they share the field.
func (c *cell) noteShape(msg any) {
	if shape := c.sys.account.Sizes.ShapeOf(msg); shape != nil && shape != c.shape.Load() {
		c.shape.Store(shape)
	}
}

func (s *System) measure(msg any) int64 { return s.account.SizeOf(bare(msg)) }

// bare returns a message without the runtime's wrappers.
func bare(msg any) any {
	switch msg.(type) {
	case *traced, *adapted:
		_, msg = plain(PID{}, msg)
	}
	return msg
}

func (s *System) sizeOfAll(envs []envelope) (size int64) {
	if !s.limited || len(envs) == 0 {
		return 0
	}
	shape := s.account.Sizes.ShapeOf(envs[0].msg)
	for i := range envs {
		if msg := envs[i].msg; shape.Has(msg) {
			size += shape.SizeOf(msg)
		} else {
			size += s.measure(msg)
		}
	}
	return size
}

// loadshed says which limits a message has to respect.
type loadshed uint8

const (
	allLimits  loadshed = iota
	countLimit          // the bound of the mailbox, but not the account
	noLimit
)

// sheddingOf returns the limits for a message. The runtime's own messages are never shed; this is the one place
// that decides which messages those are. It takes some time, so call it only if a limit applies.
func (c *cell) sheddingOf(env envelope) loadshed {
	_, msg := plain(PID{}, env.msg)
	if env.from != nil {
		if v, ok := env.from.t.(*virtualTarget); ok && v.ref.Traits().Paced {
			return countLimit
		}
	}
	switch {
	case endsActor(msg), askScopeOf(env.from) == nil && overload.IsOwn(msg, false):
		return noLimit
	case overload.IsOwn(msg, c.isInternal()): // a request, or a type that programs can send too
		return countLimit
	}
	return allLimits
}

// isInternal reports whether the actor lives below /system.
func (c *cell) isInternal() bool {
	for c.parent != nil && c.parent.parent != nil {
		c = c.parent
	}
	return c.name == "system"
}

// charges are the bytes of a first-in, first-out mailbox in the system's account.
//
// The account is shared by all processors, so a mailbox doesn't visit it for each message. Senders count their bytes in the
// buffer, and charge them when they exceed the account's grain. The consumer takes the charges over with the messages, and
// releases them in steps, in proportion to the messages that it has handled.
type charges struct {
	account *overload.Account
	queue   overload.Queue
	arrived int64 // for the senders' segments; guarded by the buffer's lock

	// These fields belong to the consumer.
	taken    int64 // for the consumer's segments
	messages int64 // in those segments at the last release
}

// maxBatchBytes is the most bytes that a long backlog charges in advance, or releases late.
const maxBatchBytes = 32 << 10

// batchOf returns by how many bytes the charges of a backlog may be too high.
func (ch *charges) batchOf(backlog int64) int64 {
	if ch.account.Limit() < 32*maxBatchBytes { // a small account is exact
		return 0
	}
	return min(backlog/2, maxBatchBytes)
}

// chargesIn returns the charges of a buffer, and creates them if necessary. The caller holds the lock.
func (b *buffer) chargesIn(a *overload.Account) *charges {
	l := b.backlog()
	if l.charges == nil {
		l.charges = &charges{account: a}
	}
	return l.charges
}

// spend counts bytes that arrive, if that needs no visit to the account. The caller holds the lock.
func (b *buffer) spend(size, slack int64) bool {
	uncharged := int64(b.uncharged) + size
	if uncharged > slack {
		return false
	}
	b.uncharged = int32(uncharged)
	return true
}

// charge counts bytes that arrive, and reports whether they fit. With force they always fit. msg is nil if the bytes belong to
// several messages. The caller holds the lock.
func (b *buffer) charge(a *overload.Account, msg any, size int64, force bool) bool {
	if b.spend(size, a.Slack()) {
		return true
	}
	ch := b.chargesIn(a)
	advance := ch.batchOf(ch.arrived)
	amount := int64(b.uncharged) + size + advance
	if force {
		a.Force(&ch.queue, amount)
	} else if !a.TakeFor(&ch.queue, amount, bare(msg), size) {
		return false
	}
	ch.arrived, b.uncharged = ch.arrived+amount, int32(-advance)
	return true
}

// takeCharges is called when the consumer has taken the senders' segments. The caller holds the lock.
func (m *mailbox) takeCharges(b *buffer) {
	b.uncharged = 0
	if b.long != nil && b.long.charges != nil && b.long.charges.arrived > 0 {
		ch := b.long.charges
		ch.taken, ch.arrived = ch.taken+ch.arrived, 0
		m.planRelease(b, ch)
	}
}

// planRelease decides after how many messages the consumer releases bytes.
func (m *mailbox) planRelease(b *buffer, ch *charges) {
	m.owes, ch.messages = 0, int64(b.taken.Load())
	if ch.taken > 0 {
		each := max(ch.taken/ch.messages, 1)
		m.owes = uint8(bits.Len64(uint64(max(max(ch.batchOf(ch.taken), ch.account.Grain())/each, 1))))
	}
}

// isReleaseDue reports whether the consumer, which has so many messages left, releases bytes now.
func (m *mailbox) isReleaseDue(left int32) bool {
	return m.owes != 0 && left&(1<<((m.owes-1)&31)-1) == 0
}

// release returns the bytes of the messages that the consumer has taken out since planRelease.
func (m *mailbox) release(b *buffer) {
	ch := b.long.charges
	keep := ch.taken / ch.messages * int64(b.taken.Load())
	ch.account.Release(&ch.queue, ch.taken-keep)
	ch.taken = keep
	m.planRelease(b, ch)
}

// charged returns how many messages wait, or 0 if the account counts none of them. Only the consumer may call it.
func (m *mailbox) charged() int {
	b := m.buffer.Load()
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if m.special != nil && m.special.queue.Held() > 0 || b.long != nil && b.long.charges != nil && b.long.charges.queue.Held() > 0 {
		return b.length()
	}
	return 0
}

// releaseAll returns the bytes of a mailbox that is closed. The caller holds the lock.
func (m *mailbox) releaseAll(b *buffer) {
	m.owes = 0
	if b.long != nil && b.long.charges != nil {
		ch := b.long.charges
		ch.account.Release(&ch.queue, ch.queue.Held())
	}
}

// inOrder is the Priority of a first-in, first-out mailbox.
func inOrder(any) int { return 0 }

// mailboxOf sets up the mailbox of a new cell as its options and the system require.
func (s *System) mailboxOf(c *cell) {
	if c.spec.mailboxMax > 0 || s.observer != nil {
		c.mailbox.state.Or(counted)
	}
	m := c.spec.mailbox
	if m == nil {
		if !s.ages {
			return
		}
		m = &Mailbox{Max: c.spec.mailboxMax, Priority: inOrder}
	}
	d := newPriorityQueue(*m)
	d.account = s.account
	if s.ages {
		d.clock = s.clock
	}
	d.evicted = func(env envelope) { c.drop(env, DropMailboxFull) }
	c.mailbox.state.Or(counted)
	c.mailbox.special = d
}
