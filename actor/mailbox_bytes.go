package actor

import (
	"fmt"
	"reflect"
	"sync/atomic"
)

// Sizer is implemented by messages that know their size in bytes. See
// Config.MailboxBytes.
type Sizer interface{ MessageSize() int }

// errOverBudget is the error for a message that exceeds the limit of all mailboxes
// together.
var errOverBudget = fmt.Errorf("%w: the mailboxes of the system have reached Config.MailboxBytes", ErrMailboxFull)

// budget limits the bytes waiting in all mailboxes of a system together.
type budget struct {
	most int64
	used atomic.Int64
}

// take reserves n bytes if they are available. An empty budget accepts one message of any
// size.
func (b *budget) take(n int64) bool {
	if used := b.used.Add(n); used > b.most && used != n {
		b.used.Add(-n)
		return false
	}
	return true
}

// envelopeSize is the overhead of a message in a mailbox, in bytes.
const envelopeSize = 64

// sizeOf estimates the size of a message in bytes: what its Sizer says, the length of a
// string or byte slice, or else the size of its type.
func sizeOf(msg any) int64 {
	_, msg = plain(PID{}, msg)
	switch m := msg.(type) {
	case nil:
		return envelopeSize
	case Sizer:
		return envelopeSize + int64(max(m.MessageSize(), 0))
	case string:
		return envelopeSize + int64(len(m))
	case []byte:
		return envelopeSize + int64(len(m))
	}
	t := reflect.TypeOf(msg)
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return envelopeSize + int64(t.Size())
}

// MailboxBytes returns how many bytes are waiting in all mailboxes, as estimated for
// Config.MailboxBytes, or 0 if there is no limit.
func (s *System) MailboxBytes() int64 {
	if s.budget == nil {
		return 0
	}
	return s.budget.used.Load()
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
		if s.budget == nil && !s.ages {
			return
		}
		m = &Mailbox{Max: c.spec.mailboxMax, Priority: inOrder}
	}
	d := newPriorityQueue(*m)
	d.budget = s.budget
	if s.ages {
		d.clock = s.clock
	}
	d.evicted = func(env envelope) { c.drop(env, DropMailboxFull) }
	c.mailbox.state.Or(counted)
	c.mailbox.special = d
}
