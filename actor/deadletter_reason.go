package actor

import "strconv"

// DropReason is the reason why a message was not delivered. The Drop constants list all possible
// values.
type DropReason uint8

// The reasons why a message can become a dead letter.
const (
	// DropStopped: the actor has stopped, or never existed.
	DropStopped DropReason = iota
	// DropMailboxFull: the actor's mailbox is bounded and full.
	DropMailboxFull
	// DropStashFull: the actor's stash has reached its bound.
	DropStashFull
	// DropNoRecipient: the ref was the zero value.
	DropNoRecipient
	// DropLateReply: the message is a reply to an ask that was already answered, or whose asker has
	// given up.
	DropLateReply
	// DropUnreachable: the actor's node can't be reached.
	DropUnreachable
	// DropQuarantined: the actor's node was declared dead.
	DropQuarantined
	// DropBackpressure: the connection to the actor's node is full.
	DropBackpressure
	// DropEncode: the message can't be encoded.
	DropEncode
	// DropDecode: the message arrived and can't be decoded.
	DropDecode
	// DropTooLarge: the message is larger than a frame may be.
	DropTooLarge
	// DropBufferFull: a buffer for messages without a known destination is full.
	DropBufferFull
	// DropConnectionLost: the connection broke while the message was on its way.
	DropConnectionLost
	// DropRefused: the receiving node does not accept the message from its sender.
	DropRefused
	// DropOverBudget: the receiver's waiting messages already use its share of the memory; see
	// Config.MailboxBytes.
	DropOverBudget
	// DropNoRoutee: the router has no routee that could take the message.
	DropNoRoutee
	// DropDiscarded: the actor had stashed the message and then discarded it.
	DropDiscarded
	// DropOverloaded: the actor can't answer in time (see [ShedAsks]), or its node is low on memory
	// (see remote.Config.MemoryMax). If the deadline of an ask has already passed, the log gives
	// the reason as "expired".
	DropOverloaded
	dropReasons
)

var dropReasonNames = [dropReasons]string{
	"actor stopped", "mailbox full", "stash full", "nobody", "late reply", "unreachable", "quarantined",
	"backpressure", "not encodable", "not decodable", "too large", "buffer full", "connection lost", "refused",
	"over budget", "no routee", "discarded", "overloaded",
}

// String describes the reason.
func (r DropReason) String() string {
	if r < dropReasons {
		return dropReasonNames[r]
	}
	return "reason " + strconv.Itoa(int(r))
}

// isFinal reports whether the drop was caused by the message itself or by the sender's permissions.
// In that case resending can't help, and the connection still works, so the other node can be
// notified.
func (r DropReason) isFinal() bool {
	return r == DropEncode || r == DropTooLarge || r == DropDecode || r == DropRefused
}

// DeadLetterError is the error of an ask whose request or answer became a dead letter. It
// matches [ErrDeadLetter] and everything that its Cause matches.
type DeadLetterError struct {
	Reason DropReason
	// Cause gives details if they are known, such as the failure that stopped the actor,
	// or what can't be encoded. It may be nil. It is always nil in an error from another
	// node, where the text contains it.
	Cause error
	// Answer is true if the reply, rather than the request, became a dead letter. The request has
	// then been handled.
	Answer bool
}

// deadLetterPrefix must not change: other nodes rely on it, see isBareDeadLetter.
const deadLetterPrefix = "dead letter: "

// Error gives the reason and the cause.
func (e *DeadLetterError) Error() string {
	text := deadLetterPrefix
	if e.Answer {
		text = "the answer is a dead letter: "
	}
	text += e.Reason.String()
	if e.Cause != nil {
		text += ": " + e.Cause.Error()
	}
	return text
}

// Unwrap returns ErrDeadLetter and the cause.
func (e *DeadLetterError) Unwrap() []error {
	if e.Cause != nil {
		return []error{ErrDeadLetter, e.Cause}
	}
	return []error{ErrDeadLetter}
}

// Is reports whether target is [ErrOverloaded] and the reason is [DropOverloaded] or [DropOverBudget].
func (e *DeadLetterError) Is(target error) bool {
	return target == ErrOverloaded && (e.Reason == DropOverloaded || e.Reason == DropOverBudget)
}
