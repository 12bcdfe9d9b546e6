package core

import (
	"time"

	"github.com/troupe-go/troupe/cluster/membership"
)

// Transfer is the state machine with which a leaving host passes its backlog, the messages that no
// instance has handled, to the next host.
//
// The host repeats one request: "confirm that you have n messages". The first answer shows that the
// successor is alive and has started the singleton, so the messages are sent only then. They are
// numbered, and can be sent again if a later answer shows that some are missing. If the successor
// is declared dead or declines, the transfer begins again with the host after it.
//
// That can't duplicate a message. Until the transfer has ended, this host doesn't send
// [HandOverDone]. So no instance starts, and no successor passes the backlog on.
type Transfer struct {
	// Count is the number of messages. It is 0 if only the instance's state is transferred.
	Count uint64
	// Retry is the interval at which an unanswered request is repeated.
	Retry time.Duration
	// Timeout is how long the transfer may make no progress before it is abandoned.
	Timeout time.Duration

	stage transferStage
	to    membership.Node
	// round changes with the stage, so that late answers to earlier requests can be ignored.
	round    uint64
	need     uint64 // number of messages that the successor is asked to confirm
	arrived  uint64 // number of messages that the successor has reported so far
	resent   bool   // the messages have been sent to this successor more than once
	repeatAt time.Time
	deadline time.Time
}

type transferStage uint8

const (
	transferChoosing   transferStage = iota // no successor can be asked yet
	transferProbing                         // the successor is asked, and has no messages yet
	transferSending                         // the messages are being passed to the connection
	transferConfirming                      // the successor's confirmation is awaited
	transferEnded
)

// Verdict is the successor's answer to a request for confirmation. Its values are sent to other
// nodes, so they must not change.
type Verdict uint8

// The values of Verdict.
const (
	// Incomplete means that the successor has fewer messages than it was asked to confirm.
	Incomplete Verdict = iota
	// Accepted means that the successor is now responsible for the messages.
	Accepted
	// Declined means that the successor is leaving, and will never deliver the messages.
	Declined
	// Uncounted means that the request has arrived, but the successor hasn't counted any messages.
	// Nodes answer this way if a hand-over has no messages.
	Uncounted
)

// TransferInput is an event for [Transfer.Step].
type TransferInput interface{ transferInput() }

type (
	// Outlook describes where a backlog can go at the moment; see [Core.Outlook]. Pass one to begin
	// the transfer, and then periodically.
	Outlook struct {
		Next membership.Node // host that should receive the backlog; zero if there is none
		// Wait is set while an older host may still run an instance or transfer its own backlog.
		Wait bool
		// Gone is set if the host that [Transfer.To] returns is Down or removed.
		Gone bool
		// Unread is set while the previous request is still in the connection.
		Unread bool
	}
	// Progressed reports that data of the transfer is flowing.
	Progressed struct{}
	// Suspended reports that this process hasn't run for some time, which doesn't count towards
	// Transfer.Timeout.
	Suspended struct{ For time.Duration }
	// BacklogSent reports that the [SendBacklog] of the same round is complete.
	BacklogSent struct{ Round uint64 }
	// Answered passes on the answer to the [RequestConfirmation] of the same round.
	Answered struct {
		Round   uint64
		Verdict Verdict
		Arrived uint64 // number of messages that the successor has received
	}
)

func (Outlook) transferInput()     {}
func (Progressed) transferInput()  {}
func (Suspended) transferInput()   {}
func (BacklogSent) transferInput() {}
func (Answered) transferInput()    {}

// TransferEffect is an action that the caller of [Transfer.Step] must perform.
type TransferEffect interface{ transferEffect() }

type (
	// RequestConfirmation asks the successor to accept the backlog if Need messages have arrived.
	// Probe is set if none has been sent yet.
	RequestConfirmation struct {
		Round, Need uint64
		Probe       bool
	}
	// SendBacklog sends all messages to the successor, with their numbers if Numbered is set.
	SendBacklog struct {
		Round    uint64
		Numbered bool
	}
	// Recall reports that the successor will never deliver the messages that were sent to it.
	// Intact is set if it has received them all, and has discarded them without telling any asker.
	Recall struct{ Intact bool }
	// Confirmed ends the transfer. Missing messages didn't arrive, although they were sent again.
	Confirmed struct{ Missing uint64 }
	// Returned ends a transfer that has no successor. The messages go back to the proxy.
	Returned struct{}
	// Abandoned ends a transfer that has timed out.
	Abandoned struct{}
)

func (RequestConfirmation) transferEffect() {}
func (SendBacklog) transferEffect()         {}
func (Recall) transferEffect()              {}
func (Confirmed) transferEffect()           {}
func (Returned) transferEffect()            {}
func (Abandoned) transferEffect()           {}

// To returns the current successor, or zero if none has been chosen.
func (t *Transfer) To() membership.Node { return t.to }

// Step handles one input, and returns the action to perform, or nil.
func (t *Transfer) Step(now time.Time, in TransferInput) TransferEffect {
	if t.stage == transferEnded {
		return nil
	}
	if _, progressed := in.(Progressed); progressed || t.deadline.IsZero() {
		t.deadline = now.Add(t.Timeout)
	}
	switch in := in.(type) {
	case Outlook:
		return t.review(now, in)
	case Suspended:
		// A part of that time may lie before the last progress.
		t.deadline = now.Add(min(t.deadline.Sub(now)+in.For, t.Timeout))
	case BacklogSent:
		if in.Round == t.round {
			t.enter(transferConfirming)
			return t.request(now)
		}
	case Answered:
		if in.Round == t.round {
			return t.answered(now, in)
		}
	}
	return nil
}

func (t *Transfer) enter(stage transferStage) {
	t.stage = stage
	t.round++
}

func (t *Transfer) end(e TransferEffect) TransferEffect {
	t.enter(transferEnded)
	return e
}

func (t *Transfer) request(now time.Time) TransferEffect {
	t.repeatAt = now.Add(t.Retry)
	return RequestConfirmation{Round: t.round, Need: t.need, Probe: t.stage == transferProbing}
}

func (t *Transfer) review(now time.Time, o Outlook) TransferEffect {
	// A successor that may have the messages isn't replaced merely because it is leaving. It may
	// have accepted them, and would then pass them on as well.
	bound := t.stage == transferSending || t.stage == transferConfirming
	switch {
	case !now.Before(t.deadline):
		return t.end(Abandoned{})
	case bound && o.Gone:
		return t.recall(false)
	case bound:
	case o.Next == membership.Node{}:
		return t.end(Returned{})
	case o.Wait:
		return nil
	case o.Next != t.to:
		t.to, t.need, t.arrived, t.resent = o.Next, t.Count, 0, false
		if t.Count == 0 {
			t.enter(transferConfirming)
		} else {
			t.enter(transferProbing)
		}
		return t.request(now)
	}
	awaitsAnswer := t.stage == transferProbing || t.stage == transferConfirming
	if awaitsAnswer && !o.Unread && !now.Before(t.repeatAt) {
		return t.request(now)
	}
	return nil
}

// recall gives up on the successor. The transfer continues when an [Outlook] names another host.
func (t *Transfer) recall(intact bool) TransferEffect {
	t.enter(transferChoosing)
	return Recall{Intact: intact}
}

func (t *Transfer) answered(now time.Time, a Answered) TransferEffect {
	t.deadline = now.Add(t.Timeout)
	switch {
	case a.Verdict == Declined:
		return t.recall(a.Arrived == t.Count)
	case t.stage == transferProbing:
	case a.Verdict != Incomplete:
		return t.end(Confirmed{Missing: t.Count - t.need})
	case t.resent && a.Arrived <= t.arrived:
		// Sending again hasn't helped, for example because the successor can't decode a message.
		// The other messages must not be lost with it.
		t.need = a.Arrived
		t.enter(transferConfirming)
		return t.request(now)
	default:
		t.arrived, t.resent = a.Arrived, true
	}
	t.enter(transferSending)
	return SendBacklog{Round: t.round, Numbered: a.Verdict != Uncounted}
}
