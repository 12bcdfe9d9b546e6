package courier

import (
	"errors"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/internal/local/outbox"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/projection"
)

// ListMax limits the receivers in a [Status], and the messages in a list.
const ListMax = 100

// Status describes the backlog of one type of senders.
type Status struct {
	// Senders is the name of the type.
	Senders string
	// Moving counts the messages that are read and on their way. Lag is the age of the oldest message that isn't decided, without the
	// messages that wait for a stuck or busy receiver.
	Moving int
	Lag    time.Duration
	// LagMax is that of the [Config]. Paused says that an operator has paused the reading.
	LagMax time.Duration
	Paused bool
	// StuckReceivers counts the receivers that fail, are slow or have parked messages. StuckMessages counts their messages, and
	// StuckFor is the age of the oldest.
	StuckReceivers int
	StuckMessages  uint64
	StuckFor       time.Duration
	// Stuck has the first [ListMax] of those receivers, oldest first.
	Stuck []Receiver
	// Decided counts messages, Retries failed attempts, and DeadLetters refusals without IfRefused, since the courier started on its node.
	Decided, Retries, DeadLetters uint64
	// Trouble says why the courier can't work as it should; empty if it can.
	Trouble string
}

// Receiver is a stuck receiver.
type Receiver struct {
	outbox.Address
	// Messages counts its messages, of which Parked are in the journal. Age is that of the oldest.
	Messages, Parked uint64
	Age              time.Duration
	// Failures counts the consecutive attempts that have failed, and Cause is the error of the last; empty if the receiver is only slow.
	Failures int
	Cause    string
}

// Summary describes a message without its content.
type Summary struct {
	From, To outbox.Address
	// Command is the registered name of the command.
	Command string
	// Time is when the message was stored, or refused if it is a dead letter.
	Time   time.Time
	Offset persistence.Offset
	// Reason is the text of the refusal that a dead letter or a returned message reports.
	Reason string
}

func summaryOf(m *outbox.Posted) Summary {
	s := Summary{From: m.From, To: m.To, Command: m.Command.Name, Time: m.Time, Offset: persistence.Offset(m.Offset), Reason: m.Reason}
	if m.Purpose == outbox.Dead { // the receiver has stored the record
		s.From, s.To = s.To, s.From
	}
	return s
}

// The requests that any node may send to a courier, and their answers.
type (
	getStatus struct{ actor.Returns[Status] }

	// getLag is cheaper than getStatus, because its answer may be a second old.
	getLag struct{ actor.Returns[lag] }
	lag    struct{ Lag time.Duration }

	// listMessages asks for the first messages of a receiver, or for the latest dead letters.
	listMessages struct {
		actor.Returns[summaries]
		To outbox.Address
	}
	summaries struct{ List []Summary }

	// retry is answered with the outcome of the lane's next attempt, which rejects the messages up to an offset.
	retry struct {
		actor.Returns[done]
		To     outbox.Address
		Reject outbox.Offset
	}

	// awaitSender is answered when no message of a sender up to an event is left in the window. The courier must have read
	// up to Read, which a predecessor may have reported.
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
