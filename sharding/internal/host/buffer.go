package host

import (
	"fmt"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/load/loadshed"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/messaging/forward"
	"github.com/troupe-go/troupe/internal/messaging/ref"
	"github.com/troupe-go/troupe/internal/wire"
)

// buffer limits the messages and bytes that wait on this node for one entity type, in the queues of
// all routes and entities together. It also drops the messages that can't be delivered. It holds no
// messages itself, and is safe for concurrent use.
type buffer struct {
	sys     *actor.System
	name    string
	max     int64 // the setting BufferMax
	account *overload.Account
	gates   *loadshed.Node
	gate    *loadshed.Gate // sheds the asks for all entities of the type on this node

	waiting atomic.Int64 // the number of messages that count towards BufferMax
	exempt  atomic.Int64 // the number of messages that are exempt from BufferMax
	extra   atomic.Int64 // the number of asks that were accepted beyond BufferMax
	bulk    atomic.Int64 // the number of buffered messages whose senders may block

	moved  atomic.Uint64  // progress counter of hand-offs, used to detect a stall
	stall  *forward.Stall // releases the blocked senders when hand-offs stop making progress
	gauges forward.Gauges // Paced also counts the other transfers for which a leaving node waits
}

// reserve counts m, which is about to join an entity's queue, or returns why it doesn't fit. accepted
// indicates that the node has accepted the message before, so a lack of memory must not refuse it.
func (b *buffer) reserve(m *Message, queue []Message, accepted bool) (_ actor.DropReason, fits bool) {
	var behind *overload.Charge
	if len(queue) > 0 {
		behind = queue[len(queue)-1].charge
	}
	backlog := sort.Search(len(queue), func(i int) bool { return !queue[i].exempt }) // exempt messages come first
	return b.admit(m, int64(len(queue)-backlog), behind, accepted)
}

// admit is like reserve, for a queue of a given length. No queue may be longer than the capacity that
// is left for others, so that a single one can't keep out all the rest. behind is the charge of the
// preceding message, whose bytes count as the same queue as those of m.
func (b *buffer) admit(m *Message, length int64, behind *overload.Charge, accepted bool) (_ actor.DropReason, fits bool) {
	m.extra, m.share = false, nil
	count := b.countOf(m)
	if n := count.Add(1); !m.exempt && (n > b.max || length > b.max-n) {
		count.Add(-1)
		if !b.admitExtra(m) {
			return actor.DropBufferFull, false
		}
		count = &b.extra
	}
	// A feed's record is never refused, because its batch occupies memory until the record is
	// handled.
	m.charge, fits = b.account.Charge(behind, m.Msg, accepted || m.charge != nil || relay.StepOf(m.From) != nil)
	if !fits {
		count.Add(-1)
		return actor.DropOverBudget, false
	}
	m.bulk = m.bulk || m.MayBlock // stays set in later buffers, where it may again crowd out asks
	if m.bulk {
		b.bulk.Add(1)
	}
	return 0, true
}

// admitExtra accepts an ask beyond BufferMax if blocking senders keep the buffer full, which would
// otherwise make every ask fail. Such asks may amount to a quarter of BufferMax.
func (b *buffer) admitExtra(m *Message) bool {
	if b.bulk.Load() == 0 || !m.isAsk() {
		return false
	}
	m.extra = b.extra.Add(1) <= b.max/4
	if !m.extra {
		b.extra.Add(-1)
	}
	return m.extra
}

// countOf returns the counter in which a buffered message is included.
func (b *buffer) countOf(m *Message) *atomic.Int64 {
	switch {
	case m.extra:
		return &b.extra
	case m.exempt:
		return &b.exempt
	}
	return &b.waiting
}

// release stops counting messages that have left their queue.
func (b *buffer) release(messages []Message) {
	for i := range messages {
		b.releaseOne(&messages[i])
	}
}

func (b *buffer) releaseOne(m *Message) {
	b.countOf(m).Add(-1)
	m.charge.Release()
	if m.wait != nil {
		m.wait.portion.Release()
	}
	if m.bulk {
		b.bulk.Add(-1)
	}
	if m.share != nil {
		m.share.messages.Add(-1)
	}
}

// Waiting returns how many messages wait on this node.
func (b *buffer) Waiting() int { return int(b.waiting.Load() + b.exempt.Load() + b.extra.Load()) }

// NoteProgress records that a hand-off has made progress, so that blocked senders keep waiting.
func (b *buffer) NoteProgress() { b.moved.Add(1) }

// Progress returns a number that changes while a hand-off makes progress.
func (b *buffer) Progress() uint64 { return b.moved.Load() }

// Gauges returns the gauges of the routes. A leaving node waits for all queues that use them.
func (b *buffer) Gauges() *forward.Gauges { return &b.gauges }

// allowsStart reports whether a message may start its entity. If not, the message is an ask that has
// been shed, because starts are overloaded. The entity itself could shed it only after its recovery.
func (b *buffer) allowsStart(m *Message) bool {
	if m.From.IsZero() || !m.isPlain() {
		return true
	}
	return b.gates.AllowsStart(b.gate, m.Msg, m.From, b, m.ID)
}

// RefOf implements loadshed.Members.
func (b *buffer) RefOf(id string) any { return b.recipient(id) }

// recipient returns the ref that names an entity in a dead letter.
func (b *buffer) recipient(id string) actor.PID { return b.sys.RefAt("", refPrefix(b.name)+Escape(id)) }

// Drop turns a message into a dead letter, and returns the error for its sender.
func (b *buffer) Drop(m Message, reason actor.DropReason) error {
	if !failStep(m.From, &actor.DeadLetterError{Reason: reason}) {
		b.sys.Drop(b.recipient(m.ID), m.Msg, m.From, reason)
	}
	if reason == actor.DropOverBudget {
		return fmt.Errorf("entity %s/%s: %w: %w", b.name, wire.Printable(m.ID), actor.ErrMailboxFull, &actor.DeadLetterError{Reason: reason})
	}
	if reason == actor.DropBufferFull {
		return fmt.Errorf("entity %s/%s: %w: %d messages wait on this node for shards or entities", b.name, wire.Printable(m.ID), actor.ErrMailboxFull, b.Waiting())
	}
	return fmt.Errorf("entity %s/%s: %w", b.name, wire.Printable(m.ID), actor.ErrStopped)
}

// Refuse drops a message because its entity isn't available. If the message is an ask, the asker
// receives the cause.
func (b *buffer) Refuse(m Message, cause error) error {
	err := fmt.Errorf("entity %s/%s: %w", b.name, wire.Printable(m.ID), cause)
	if !failStep(m.From, err) {
		ref.Refuse(b.sys, b.recipient(m.ID), m.Msg, m.From, actor.DropStopped, err)
	}
	return err
}

// discard releases and drops buffered messages.
func (b *buffer) discard(messages []Message) {
	b.release(messages)
	for _, m := range messages {
		_ = b.Drop(m, actor.DropStopped) // the drop is counted
	}
}

// refuseAll releases and refuses buffered messages.
func (b *buffer) refuseAll(messages []Message, cause error) {
	b.release(messages)
	for _, m := range messages {
		_ = b.Refuse(m, cause) // the drop is counted
	}
}

// travels reports whether a message from a mailbox can be sent to another node.
func (b *buffer) travels(left lifecycle.Message[actor.PID]) bool {
	msg, _ := wire.Untrace(left.Msg)
	plain, _ := wire.Split(msg)
	_, unregistered := b.sys.Registry().Of(plain)
	return unregistered == nil && Message{Msg: msg, From: left.From}.canFollow()
}

// isPortable reports whether a message from a mailbox will reach the next host, either because it
// travels there or because its feed sends it again.
func (b *buffer) isPortable(left lifecycle.Message[actor.PID]) bool {
	return b.travels(left) || relay.StepOf(left.From) != nil
}

// blockedSenders are the senders that wait for capacity in the buffer of one entity. They have
// their own lock, because a timer also releases them.
type blockedSenders struct {
	mu      sync.Mutex
	waiters forward.Waiters
}

// wait returns the latch on which a sender waits, or nil if the buffer has stalled.
func (b *blockedSenders) wait(timeout forward.StallTimer) *actor.Latch {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiters.Wait(&b.mu, timeout)
}

func (b *blockedSenders) release() {
	b.mu.Lock()
	latch := b.waiters.Release()
	b.mu.Unlock()
	forward.OpenLatches(latch)
}
