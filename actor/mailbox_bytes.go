package actor

import (
	"fmt"

	"github.com/troupe-go/troupe/internal/overload"
)

// Sizer is implemented by messages that know their size in bytes. See Config.MailboxBytes. Most messages need no
// such method: their strings, slices, maps and exported pointers are counted. It is for data behind an unexported
// pointer, and for data that many messages share.
type Sizer interface{ MessageSize() int }

// errOverBudget is the error for a message for which the system's account of bytes has no room.
var errOverBudget error = overBudget{fmt.Errorf("%w: the receiver holds its share of Config.MailboxBytes", ErrMailboxFull)}

// overBudget is a full mailbox that also matches [ErrOverloaded].
type overBudget struct{ error }

// Unwrap returns both errors.
func (e overBudget) Unwrap() []error { return []error{e.error, ErrOverloaded} }

// MailboxBytes returns how many bytes are waiting in all mailboxes, stashes and buffers, as estimated for
// Config.MailboxBytes, or 0 if there is no limit.
func (s *System) MailboxBytes() int64 { return s.account.Used() }

// openAccount creates the account of bytes, and offers it to Troupe's other packages.
func (s *System) openAccount(limit int64) {
	s.account, s.limited = overload.NewAccount(limit), limit > 0
	_, _ = Extension(s, func(*System) (*overload.Account, error) { return s.account, nil }) // it can't fail
}

// sizeOf returns what a waiting message costs, or 0 if there is no limit. It may call the message's [Sizer], so it
// runs without any lock held.
func (s *System) sizeOf(msg any) int64 {
	if !s.limited {
		return 0
	}
	return s.measure(msg)
}

func (s *System) measure(msg any) int64 {
	switch msg.(type) {
	case *traced, *adapted, *stashedOwn:
		_, msg = plain(PID{}, msg)
	}
	return s.account.SizeOf(msg)
}

func (s *System) sizeOfAll(envs []envelope) (size int64) {
	for i := 0; s.limited && i < len(envs); i++ {
		size += s.measure(envs[i].msg)
	}
	return size
}

// admission says which limits a message has to respect.
type admission uint8

const (
	allLimits  admission = iota
	countLimit           // the bound of the mailbox, but not the account
	noLimit
)

// admissionOf returns the limits for a message. The runtime's own messages are never shed; this is the one place
// that decides which messages those are. It takes some time, so call it only if a limit applies.
func (c *cell) admissionOf(env envelope) admission {
	_, msg := plain(PID{}, env.msg)
	if env.from != nil {
		if v, ok := env.from.t.(*virtualTarget); ok {
			if _, paced := v.handler.(overload.Paced); paced {
				return countLimit
			}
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
	taken int64 // for the consumer's segments
	step  int64 // what the next release returns
	due   int32 // messages until that release
}

// batchBytesMax is the most bytes that a long backlog charges in advance, or releases late.
const batchBytesMax = 32 << 10

// batchOf returns by how many bytes the charges of a backlog may be too high.
func (ch *charges) batchOf(backlog int64) int64 {
	if ch.account.Grain() < overload.GrainMax { // a small account is exact
		return 0
	}
	return min(backlog/8, batchBytesMax)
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
func (b *buffer) spend(size, grain int64) bool {
	uncharged := int64(b.uncharged) + size
	if uncharged > grain {
		return false
	}
	b.uncharged = int32(uncharged)
	return true
}

// charge counts bytes that arrive, and reports whether they fit. With force they always fit. The caller holds the lock.
func (b *buffer) charge(a *overload.Account, size int64, force bool) bool {
	if b.spend(size, a.Grain()) {
		return true
	}
	ch := b.chargesIn(a)
	advance := ch.batchOf(ch.arrived)
	amount := int64(b.uncharged) + size + advance
	if force {
		a.Force(&ch.queue, amount)
	} else if !a.Take(&ch.queue, amount) {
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

// planRelease decides when the consumer releases how many bytes.
func (m *mailbox) planRelease(b *buffer, ch *charges) {
	left := int64(b.taken.Load())
	if m.owes = ch.taken > 0; m.owes {
		each := max(ch.taken/left, 1)
		n := min(max(max(ch.batchOf(ch.taken), ch.account.Grain())/each, 1), left)
		if ch.due, ch.step = int32(n), min(n*each, ch.taken); n == left {
			ch.step = ch.taken
		}
	}
}

// release is called when the consumer has taken a message out of a mailbox that owes bytes.
func (m *mailbox) release(b *buffer) {
	ch := b.long.charges
	if ch.due--; ch.due == 0 {
		ch.account.Release(&ch.queue, ch.step)
		ch.taken -= ch.step
		m.planRelease(b, ch)
	}
}

// releaseAll returns the bytes of a mailbox that is closed. The caller holds the lock.
func (m *mailbox) releaseAll(b *buffer) {
	if m.owes = false; b.long != nil && b.long.charges != nil {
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
