package host

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"sync"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/askstate"
	"github.com/troupe-go/troupe/internal/base/lifecycle"
	"github.com/troupe-go/troupe/internal/base/loadshed"
	"github.com/troupe-go/troupe/internal/base/overload"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/asker"
	"github.com/troupe-go/troupe/internal/local/backpressure"
	"github.com/troupe-go/troupe/internal/local/forward"
	"github.com/troupe-go/troupe/internal/local/ref"
	"github.com/troupe-go/troupe/internal/local/relay"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/sharding/internal/move"
)

// Message is a message for an entity that is buffered, or on its way.
type Message struct {
	ID   string
	Msg  any
	From actor.PID
	// Origin is the context of an ask from this node; see handle.OriginKey. It may be nil.
	Origin context.Context
	// AtOnce says that the sender doesn't wait for a full mailbox with actor.BlockSender.
	AtOnce bool
	// MayBlock says that the sender keeps the message and waits while a connection or buffer is full; see [Retry].
	MayBlock  bool
	hops      uint8            // number of nodes that have forwarded it
	mark      uint8            // if not 0, what Envelope.Hops is instead of a count
	sender    Sender           // complete only once the message has come from another node; see senderOf
	callsBack bool             // see mover.isCallback
	inBacklog bool             // it belongs to the backlog of its shard
	exempt    bool             // it waits in place of a mailbox, so it doesn't count towards BufferMax
	bulk      bool             // it has been buffered, and its sender has waited for room or would have
	extra     bool             // it is an ask that waits beyond BufferMax
	copying   copying          // whether Msg still belongs to the sender
	charge    *overload.Charge // while it is buffered
	share     *share           // while it is in the buffer of a route
	wait      *wait            // nil unless it is an ask that has waited in the buffer of a route, or has been held for a suspected host
}

// MessageFor returns the message for an entity that its ref has got.
func MessageFor(id string, e ref.Envelope) Message {
	return Message{ID: id, Msg: e.Msg, From: e.From, Origin: e.Origin, AtOnce: e.AtOnce, MayBlock: e.MayBlock}
}

// Parts implements forward.Message.
func (m Message) Parts() (any, actor.PID) { return m.Msg, m.From }

func (m Message) isAsk() bool { return asker.Is(m.From) }

func (m Message) ticket() *askstate.Ticket {
	if m.wait == nil {
		return nil
	}
	return m.wait.ticket
}

func (m Message) wasHeld() bool { return m.wait != nil && m.wait.held }

func (m Message) repeatsCommand() bool { return m.wait != nil && m.wait.repeats == failover.Command }

// copy returns the message to hold for a suspected host; see [failover.Copy].
func (m Message) copy(sys *actor.System) Message {
	msg, encodable := failover.Copy(sys, m.Msg)
	m.Msg, m.copying = msg, copied
	if !encodable {
		m.copying = unencodable
	}
	return m
}

// isPlain reports whether the message goes into its entity's mailbox as it is.
func (m Message) isPlain() bool {
	switch m.Msg.(type) {
	case Wake, Halt, relay.Batch, relay.DurableBatch:
		return false
	}
	return true
}

// waitsForMailbox reports whether the sender of m waits for a full mailbox with actor.BlockSender.
func (m Message) waitsForMailbox() bool {
	switch m.Msg.(type) {
	case Wake, Halt, actor.PoisonPill, actor.Kill: // they need no room
		return false
	}
	return !m.AtOnce
}

// share is what one entity has in a buffer that it shares with others.
type share struct {
	messages atomic.Int64
	last     *overload.Charge // of the entity's latest message
}

func takeMatching(queue *[]Message, match func(Message) bool) (taken []Message) {
	*queue = slices.DeleteFunc(*queue, func(m Message) bool {
		matches := match(m)
		if matches {
			taken = append(taken, m)
		}
		return matches
	})
	return taken
}

// buffer limits how many messages and bytes wait on this node, in the queues of all routes and entities
// together, and drops those that can't be delivered.
type buffer struct {
	sys     *actor.System
	account *overload.Account
	name    string
	gates   *loadshed.Node
	gate    *loadshed.Gate
	waiting atomic.Int64  // messages that count towards max
	exempt  atomic.Int64  // messages that wait in place of a mailbox
	extra   atomic.Int64  // asks beyond max
	bulk    atomic.Int64  // messages of patient senders, among all
	moved   atomic.Uint64 // changes while a hand-off makes progress
	max     int64
	stall   *backpressure.Stall // of senders that wait for room in any of the queues
	gauges  forward.Gauges      // Paced also counts other transfers for which a leaving node waits

	stoppingShards   *stoppingShards
	explainedHeldAsk atomic.Bool
}

// senderOf describes the sender of a message.
func (b *buffer) senderOf(m Message) Sender {
	s := m.sender
	if m.Origin == nil {
		return s
	}
	s.Dependent, s.Outside = b.stoppingShards.stopOf(m.Origin) == limitedStop, b.stoppingShards.isFromOutside(m.Origin)
	if uid := access.CallerOf(m.Origin); uid != 0 {
		s.Caller = move.SourceOf(uid)
	}
	return s
}

// reserve makes room for m at the end of a queue, or returns why there is none. No queue may be
// longer than the room that is left for others, so that a single one can't keep out all
// others. accepted says that the node has admitted the bytes of m before.
func (b *buffer) reserve(m *Message, queue []Message, accepted bool) (_ actor.DropReason, fits bool) {
	var behind *overload.Charge
	if len(queue) > 0 {
		behind = queue[len(queue)-1].charge
	}
	backlog := sort.Search(len(queue), func(i int) bool { return !queue[i].exempt }) // exempt messages come first
	return b.admit(m, int64(len(queue)-backlog), behind, accepted)
}

// admit is reserve for a queue of a given length. behind is the charge whose bytes count together with those of m.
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
	// A feed's record frees memory when it is done.
	m.charge, fits = b.account.Charge(behind, m.Msg, accepted || m.charge != nil || relay.StepOf(m.From) != nil)
	if !fits {
		count.Add(-1)
		return actor.DropOverBudget, false
	}
	m.bulk = m.bulk || m.MayBlock // also in the next buffer, where the asks behind it need their share again
	if m.bulk {
		b.bulk.Add(1)
	}
	return 0, true
}

// admitExtra counts an ask beyond the bounds, because patient senders keep the buffer full. Such asks may amount to a
// quarter of BufferMax.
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

// countOf returns the count that a waiting message belongs to.
func (b *buffer) countOf(m *Message) *atomic.Int64 {
	switch {
	case m.extra:
		return &b.extra
	case m.exempt:
		return &b.exempt
	}
	return &b.waiting
}

// NoteProgress makes the senders that wait for room wait longer, because a hand-off has made progress.
func (b *buffer) NoteProgress() { b.moved.Add(1) }

// Progress returns a number that changes while a hand-off makes progress.
func (b *buffer) Progress() uint64 { return b.moved.Load() }

// Gauges returns the gauges of the routes. A leaving node waits for all queues that use them.
func (b *buffer) Gauges() *forward.Gauges { return &b.gauges }

// Drop makes a dead letter of a message for which a queue has no room.
func (b *buffer) Drop(m Message, reason actor.DropReason) error { return b.drop(m, reason) }

// release frees the room of messages that no longer wait.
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

// discard drops messages that have waited in vain.
func (b *buffer) discard(messages []Message) {
	b.release(messages)
	for _, m := range messages {
		_ = b.drop(m, actor.DropStopped) // the drop is counted
	}
}

// refuseAll refuses messages that have waited in vain.
func (b *buffer) refuseAll(messages []Message, cause error) {
	b.release(messages)
	for _, m := range messages {
		_ = b.Refuse(m, cause) // the drop is counted
	}
}

// recipient returns the ref that names an entity in a dead letter.
func (b *buffer) recipient(id string) actor.PID { return b.sys.RefAt("", refPrefix(b.name)+Escape(id)) }

func (b *buffer) drop(m Message, reason actor.DropReason) error {
	if !failStep(m.From, &actor.DeadLetterError{Reason: reason}) {
		b.sys.Drop(b.recipient(m.ID), m.Msg, m.From, reason)
	}
	if reason == actor.DropOverBudget {
		return fmt.Errorf("entity %s/%s: %w: %w", b.name, m.ID, actor.ErrMailboxFull, &actor.DeadLetterError{Reason: reason})
	}
	if reason == actor.DropBufferFull {
		return fmt.Errorf("entity %s/%s: %w: %d messages wait on this node for shards or entities", b.name, m.ID, actor.ErrMailboxFull, b.Waiting())
	}
	return fmt.Errorf("entity %s/%s: %w", b.name, m.ID, actor.ErrStopped)
}

// Refuse drops a message because its entity isn't available, and tells the sender the
// cause if the message is an ask.
func (b *buffer) Refuse(m Message, cause error) error {
	err := fmt.Errorf("entity %s/%s: %w", b.name, m.ID, cause)
	if !failStep(m.From, err) {
		asker.Refuse(b.sys, b.recipient(m.ID), m.Msg, m.From, actor.DropStopped, err)
	}
	return err
}

// Waiting returns how many messages wait on this node.
func (b *buffer) Waiting() int { return int(b.waiting.Load() + b.exempt.Load() + b.extra.Load()) }

// failStep ends the batch of a message that won't reach its entity, and reports whether the message
// belongs to a batch. The feed sends the record again, so it is no dead letter.
func failStep(from actor.PID, cause error) bool {
	step := relay.StepOf(from)
	if step != nil {
		step.Fail(cause)
	}
	return step != nil
}

// canFollow reports whether a message that an entity has left behind may go to the next host.
func (m Message) canFollow() bool {
	switch m.Msg.(type) {
	case lifecycle.Drain, actor.PoisonPill, actor.Kill: // they are for this incarnation
		return false
	}
	return relay.StepOf(m.From) == nil // a feed sends its record again
}

// travels reports whether a message that has waited in a mailbox can go to another node.
func (b *buffer) travels(left lifecycle.Message[actor.PID]) bool {
	msg, _ := wire.Untrace(left.Msg)
	return b.isRegistered(msg) && Message{Msg: msg, From: left.From}.canFollow()
}

// isRegistered reports whether the type of a message, which may carry a trace, has a name on the wire.
func (b *buffer) isRegistered(msg any) bool {
	plain, _ := wire.Split(msg)
	_, err := b.sys.Registry().Of(plain)
	return err == nil
}

// isPortable reports whether the next host can get a message that has waited in a mailbox. A feed sends its record again.
func (b *buffer) isPortable(left lifecycle.Message[actor.PID]) bool {
	return b.travels(left) || relay.StepOf(left.From) != nil
}

// blockedSenders are the senders that wait for capacity in the buffer of one entity. They have
// their own lock, because a timer also releases them.
type blockedSenders struct {
	mu      sync.Mutex
	waiters backpressure.Waiters
}

// wait returns the latch on which a sender waits, or nil if the buffer has stalled.
func (b *blockedSenders) wait(timeout backpressure.After) *actor.Latch {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.waiters.Wait(&b.mu, timeout)
}

func (b *blockedSenders) release() {
	b.mu.Lock()
	latch := b.waiters.Release()
	b.mu.Unlock()
	backpressure.Open(latch)
}

// joinRetry is the inverse of [Retry].
func joinRetry(retry *actor.Latch, err error) error {
	if retry != nil {
		return retryError{retry}
	}
	return err
}

// hasAsked reports whether a message is an ask from an entity of this node that is being handed off,
// or from a child of such an entity.
func (s *stoppingShards) hasAsked(m Message) bool { return s.stopOf(m.Origin) != noStop }

// waitsFor is like hasAsked, but includes the entities of other nodes.
func (s *stoppingShards) waitsFor(m Message) bool { return m.hops == hopsDependent || s.hasAsked(m) }

// allowsStart reports whether a message may start its entity. If not, the message is an ask that has
// been shed, because starts are overloaded. The entity itself could shed it only after its recovery.
func (b *buffer) allowsStart(m Message) bool {
	if m.From.IsZero() || !m.isPlain() {
		return true
	}
	return b.gates.AllowsStart(b.gate, m.Msg, m.From, b, m.ID)
}
