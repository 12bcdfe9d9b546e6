package host

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/lifecycle"
	"github.com/troupe-go/troupe/internal/clustered/failover"
	"github.com/troupe-go/troupe/internal/durablemessages/relay"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/internal/messaging/asks"
	"github.com/troupe-go/troupe/internal/messaging/ref"
)

// Message is a message for an entity, together with what is needed to route and buffer it.
type Message struct {
	ID   string
	Msg  any
	From actor.PID
	// Origin is the context of an ask from this node, or nil; see handle.OriginKey.
	Origin context.Context
	// AtOnce indicates that the sender doesn't wait for a full mailbox with actor.BlockSender.
	AtOnce bool
	// MayBlock indicates that the sender keeps the message and waits if a connection or buffer is
	// full; see [Retry].
	MayBlock bool

	hops      uint8   // the number of nodes that have forwarded the message
	mark      uint8   // special value, such as hopsLingering, to send in Envelope.Hops; 0 sends the hop count
	sender    Sender  // incomplete for a message of this node; see stoppingShards.senderOf
	callsBack bool    // set if the entity is being forced to move, and may be waiting for this message's sender
	inBacklog bool    // set if the message belongs to the backlog that a shard's next host fetches
	copying   copying // specifies whether Msg still belongs to the sender

	// The remaining fields record how a buffered message is counted.
	exempt bool             // set if the message doesn't count towards BufferMax
	bulk   bool             // set if the sender would have waited at a full buffer
	extra  bool             // set for an ask that was accepted beyond BufferMax
	charge *overload.Charge // the message's part of the node's queued bytes
	share  *share           // the entity's part of a queue that many entities share, or nil
	wait   *wait            // nil unless the message is an ask in a route's queue, or is held for a suspected host
}

// share counts the messages of one entity in a queue that many entities share.
type share struct {
	messages atomic.Int64
	last     *overload.Charge // memory accounting of the entity's latest message
}

// wait holds the fields of a [Message] that are needed only in the queue of a route.
type wait struct {
	ticket  *asks.Ticket         // lets the ask withdraw its request when it times out
	portion failover.Reservation // the message's part of a suspected host's allowance
	held    bool                 // set if the message is counted in routeLimits.held
	repeats failover.Kind        // failover.Unsafe, unless the message was sent before
}

// copying is the result of [Message.copy].
type copying uint8

const (
	uncopied copying = iota
	copied
	unencodable
)

// MessageFor converts an envelope that an entity's ref has received.
func MessageFor(id string, e ref.Envelope) Message {
	return Message{ID: id, Msg: e.Msg, From: e.From, Origin: e.Origin, AtOnce: e.AtOnce, MayBlock: e.MayBlock}
}

// Parts implements forward.Message.
func (m Message) Parts() (any, actor.PID) { return m.Msg, m.From }

func (m Message) isAsk() bool { return ref.IsAsker(m.From) }

func (m Message) ticket() *asks.Ticket {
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
	case Wake, Halt, actor.PoisonPill, actor.Kill: // they don't count towards the mailbox's limit
		return false
	}
	return !m.AtOnce
}

// canFollow reports whether a message that an entity hasn't handled may be sent to the next host.
func (m Message) canFollow() bool {
	switch m.Msg.(type) {
	case lifecycle.Drain, actor.PoisonPill, actor.Kill: // they concern only this incarnation
		return false
	}
	return relay.StepOf(m.From) == nil // a feed sends its record again
}

// takeMatching removes the matching messages from a queue, and returns them.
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

// failStep fails the batch of a message that won't reach its entity, and reports whether the message
// belongs to a batch. Its feed sends it again, so it isn't a dead letter.
func failStep(from actor.PID, cause error) bool {
	step := relay.StepOf(from)
	if step != nil {
		step.Fail(cause)
	}
	return step != nil
}

// retryError tells a sender with [Message.MayBlock] that its message was neither accepted nor
// dropped, and that it should try again when the latch opens.
type retryError struct{ after *actor.Latch }

func (retryError) Error() string { return "the way to the entity is full" }

// Retry converts the result of sending a message with [Message.MayBlock] into the results of
// access.Direct.TellOrRetry.
func Retry(err error) (*actor.Latch, error) {
	if r, ok := err.(retryError); ok {
		return r.after, actor.ErrBackpressure
	}
	return nil, err
}

// joinRetry is the inverse of [Retry].
func joinRetry(retry *actor.Latch, err error) error {
	if retry != nil {
		return retryError{retry}
	}
	return err
}
