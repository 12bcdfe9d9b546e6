package actor

import (
	"fmt"
	"math/bits"

	"github.com/troupe-go/troupe/internal/load/overload"
)

// Sizer is implemented by messages that report their own size in bytes, for Config.MailboxBytes.
// Without this method, the size is estimated from the lengths of the strings and slices in the
// message's own fields. Implement it for messages that refer to much data in other ways, such as
// through a map or a pointer.
type Sizer interface{ MessageSize() int }

// errOverBudget is the error for a message that is refused because of the system's limit on the
// bytes of waiting messages.
var errOverBudget error = overBudget{fmt.Errorf("%w: the receiver holds its share of Config.MailboxBytes, or of the memory", ErrMailboxFull)}

// overBudget wraps an [ErrMailboxFull] error so that it also matches [ErrOverloaded].
type overBudget struct{ error }

func (e overBudget) Unwrap() []error { return []error{e.error, ErrOverloaded} }

// MailboxBytes returns how many bytes are waiting in all mailboxes, stashes and buffers, as
// estimated for Config.MailboxBytes, or 0 if there is no limit.
func (s *System) MailboxBytes() int64 { return s.account.Used() }

// openAccount creates the account that tracks and limits the bytes of all waiting messages. chosen
// is Config.MailboxBytes.
func (s *System) openAccount(chosen int64) {
	s.account = overload.NewAccountIn(s.memory, s.clock.Now, chosen)
	s.limited = s.account.Limit() > 0
}

// sizeOf returns the estimated size of msg in bytes, or 0 if the system doesn't limit mailbox
// bytes. It may call the message's [Sizer], so the caller must not hold a lock.
func (s *System) sizeOf(msg any) int64 {
	if !s.limited {
		return 0
	}
	return s.measure(msg)
}

// sizeOf estimates the size of msg like System.sizeOf, but is faster for the message type that is
// cached in c.shape.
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

// noteShape caches the layout of msg's type in c.shape, to speed up later size estimates. Senders
// call it only occasionally, to avoid contention on that field.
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

// limitKind specifies which mailbox limits apply to a message.
type limitKind uint8

const (
	allLimits  limitKind = iota
	countLimit           // only the bound on the message count applies, not the byte limit
	noLimit
)

// limitKindOf returns which limits apply to env. It is the only place that decides which messages
// belong to the runtime, and so must never be shed. It is relatively slow, so call it only when a
// limit matters.
func (c *cell) limitKindOf(env envelope) limitKind {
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

// charges tracks the bytes that a first-in, first-out mailbox has charged to the system's account
// of waiting messages.
//
// All processors share the account, so updating it for each message would cause contention. Senders
// add up their bytes in the buffer, and charge them once they exceed a threshold. The consumer
// takes over the charges together with the messages, and releases them in steps, in proportion to
// the messages that it has handled.
type charges struct {
	account *overload.Account
	queue   overload.Queue
	// arrived is the number of bytes that count towards Config.MailboxBytes for the messages that
	// have arrived since the actor last took a batch. buffer.mu guards it.
	arrived int64

	// taken is the number of bytes that still count towards Config.MailboxBytes for the batch of
	// messages that the actor is working through. Only the actor's turn accesses taken and messages.
	taken int64
	// messages is the number of messages whose total size is in the field taken. It is used to
	// compute their average size, and is updated whenever that total changes.
	messages int64
}

// maxBatchBytes limits how many bytes a mailbox with a long backlog charges to the system's account
// in advance, or releases late.
const maxBatchBytes = 32 << 10

// batchOf returns how many bytes a mailbox that holds backlog bytes may charge in advance or
// release late, in order to update the shared account less often.
func (ch *charges) batchOf(backlog int64) int64 {
	if ch.account.Limit() < 32*maxBatchBytes { // with a small limit, batching would distort the count
		return 0
	}
	return min(backlog/2, maxBatchBytes)
}

// chargesIn returns the record of how many bytes b has added to a, the system's total of mailbox
// bytes. It creates the record if necessary. The caller must hold b.mu.
func (b *buffer) chargesIn(a *overload.Account) *charges {
	l := b.backlog()
	if l.charges == nil {
		l.charges = &charges{account: a}
	}
	return l.charges
}

// spend adds size to the bytes that the buffer counts privately, to avoid updating the system's
// shared total of mailbox bytes for each message. If the private count would exceed slack, spend
// does nothing and returns false, and the caller must update the shared total. The caller must hold
// b.mu.
func (b *buffer) spend(size, slack int64) bool {
	uncharged := int64(b.uncharged) + size
	if uncharged > slack {
		return false
	}
	b.uncharged = int32(uncharged)
	return true
}

// charge counts size bytes of arriving messages against the account a, and reports whether they
// fit. With force they always fit. msg is nil if the bytes belong to several messages. The caller
// must hold b.mu.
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

// takeCharges is called after the actor has taken all newly arrived messages as its next batch. It
// assigns their bytes to that batch, so that they are subtracted from the system's total of mailbox
// bytes as the messages are dequeued. The caller must hold b.mu.
func (m *mailbox) takeCharges(b *buffer) {
	b.uncharged = 0
	if b.long != nil && b.long.charges != nil && b.long.charges.arrived > 0 {
		ch := b.long.charges
		ch.taken, ch.arrived = ch.taken+ch.arrived, 0
		m.planRelease(b, ch)
	}
}

// planRelease chooses how many messages the turn dequeues before it next returns their bytes to the
// system's account.
func (m *mailbox) planRelease(b *buffer, ch *charges) {
	m.releaseShift, ch.messages = 0, int64(b.taken.Load())
	if ch.taken > 0 {
		each := max(ch.taken/ch.messages, 1)
		m.releaseShift = uint8(bits.Len64(uint64(max(max(ch.batchOf(ch.taken), ch.account.Grain())/each, 1))))
	}
}

// isReleaseDue reports whether it is time to subtract the bytes of dequeued messages from the
// system's total of mailbox bytes. left is the number of messages that remain in the actor's
// current batch.
func (m *mailbox) isReleaseDue(left int32) bool {
	return m.releaseShift != 0 && left&(1<<((m.releaseShift-1)&31)-1) == 0
}

// release subtracts the estimated size of the messages that were dequeued since the last call of
// planRelease from the system's total of mailbox bytes.
func (m *mailbox) release(b *buffer) {
	ch := b.long.charges
	keep := ch.taken / ch.messages * int64(b.taken.Load())
	ch.account.Release(&ch.queue, ch.taken-keep)
	ch.taken = keep
	m.planRelease(b, ch)
}

// charged returns the number of waiting messages, or 0 if the mailbox has charged no bytes to the
// system's account. It must be called on the actor's turn.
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

// releaseAll credits the system's account with all bytes of a closed mailbox. The caller must hold
// b.mu.
func (m *mailbox) releaseAll(b *buffer) {
	m.releaseShift = 0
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
