package courier

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/durablemessages/outbox"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// ListMax is the maximum number of stuck receivers in a [Status], and of messages that
// [Outbox.Messages] and [Outbox.DeadLetters] return.
const ListMax = 100

// Status describes the backlog of the durable messages that one entity type has sent.
type Status struct {
	// Senders is the name of the entity type that sends the messages.
	Senders string
	// Moving is the number of messages that the courier has read and is delivering normally. Lag is
	// the age of the oldest undelivered message, ignoring the messages that wait for a stuck or
	// busy receiver.
	Moving int
	Lag    time.Duration
	// LagMax is the configured limit on the lag; see [Config]. Paused reports whether an operator
	// has paused the courier's reading of the journal.
	LagMax time.Duration
	Paused bool
	// StuckReceivers counts the receivers that fail, are slow or have parked messages.
	// StuckMessages counts their messages, and StuckFor is the age of the oldest.
	StuckReceivers int
	StuckMessages  uint64
	StuckFor       time.Duration
	// Stuck lists up to [ListMax] receivers that fail, are slow or have parked messages. The
	// receiver with the oldest message is first.
	Stuck []Receiver
	// Decided counts the messages that receivers have accepted or refused, Retries counts failed
	// delivery attempts, and DeadLetters counts refused messages that had no IfRefused command. All
	// three start at zero when the courier starts on a node.
	Decided, Retries, DeadLetters uint64
	// Trouble describes the problem that keeps the courier from working normally. It is empty if
	// there is none.
	Trouble string
}

// Receiver describes a receiver of durable messages that fails, is slow or has parked messages.
type Receiver struct {
	outbox.Address
	// Messages is the number of messages that wait for the receiver, and Parked is how many of them
	// are parked in the journal. Age is the age of the oldest one.
	Messages, Parked uint64
	Age              time.Duration
	// Failures counts the consecutive failed delivery attempts, and Cause is the error of the
	// latest one. Cause is empty if the receiver is merely slow.
	Failures int
	Cause    string
}

// Summary describes a message without its content.
type Summary struct {
	From, To outbox.Address
	// Command is the registered name of the command.
	Command string
	// Time is when the message was stored. For a dead letter, it is when the message was refused.
	Time   time.Time
	Offset persistence.Offset
	// Reason explains why the original message was refused. It is set for dead letters and for
	// messages that are being returned to their sender.
	Reason string
}

func summaryOf(m *outbox.Posted) Summary {
	s := Summary{From: m.From, To: m.To, Command: m.Command.Name, Time: m.Time, Offset: persistence.Offset(m.Offset), Reason: m.Reason}
	// A dead letter is stored by the original receiver, so its addresses are reversed.
	if m.Purpose == outbox.Dead {
		s.From, s.To = s.To, s.From
	}
	return s
}

// The requests that any node may send to a courier, and their answers.
type (
	getStatus struct{ actor.Returns[Status] }

	// getLag asks the courier for its delivery lag. It is cheaper than getStatus, because the
	// answer uses cached figures that may be a second old.
	getLag struct{ actor.Returns[lag] }
	lag    struct{ Lag time.Duration }

	// listMessages asks for the first messages of a receiver, or for the latest dead letters.
	listMessages struct {
		actor.Returns[summaries]
		To outbox.Address
	}
	summaries struct{ List []Summary }

	// retry asks the courier for an immediate delivery attempt to the receiver To, in which the
	// messages up to the offset Reject are rejected. The reply is the outcome of the attempt.
	retry struct {
		actor.Returns[done]
		To     outbox.Address
		Reject outbox.Offset
	}

	// awaitSender asks the courier to reply once all messages that the entity ID has stored up to
	// event Seq are decided or parked. The request fails if the courier hasn't read up to the
	// offset Read, which happens if the asker obtained Read from a previous courier.
	awaitSender struct {
		actor.Returns[done]
		ID   string
		Seq  uint64
		Read outbox.Offset
	}
	done struct{}
)

func register(reg *codec.Registry) error {
	return errors.Join(
		projection.Register(reg),
		codec.Register[getStatus](reg, "troupe.outbox.GetStatus.v1", codec.PermissionMember),
		codec.Register[Status](reg, "troupe.outbox.Status.v1", codec.PermissionMember),
		codec.Register[getLag](reg, "troupe.outbox.GetLag.v1", codec.PermissionMember),
		codec.Register[lag](reg, "troupe.outbox.Lag.v1", codec.PermissionMember),
		codec.Register[listMessages](reg, "troupe.outbox.List.v1", codec.PermissionMember),
		codec.Register[summaries](reg, "troupe.outbox.Summaries.v1", codec.PermissionMember),
		codec.Register[retry](reg, "troupe.outbox.Retry.v1", codec.PermissionMember),
		codec.Register[awaitSender](reg, "troupe.outbox.AwaitSender.v1", codec.PermissionMember),
		codec.Register[done](reg, "troupe.outbox.Done.v1", codec.PermissionMember),
	)
}
