package warm

import (
	"errors"
	"fmt"
	"time"

	"github.com/troupe-go/troupe/actor"
)

const (
	// window is how many parts are sent before the sender waits for an [Ack]. It limits how
	// much is sent again after a loss, and lets the deliveries to a node take turns.
	window = 4
	// maxRepeats limits how often the same part is sent again.
	maxRepeats = 5
	// askEvery is how long the sender waits for an Ack before it asks for one again.
	askEvery = time.Second
	// ReachablePatience is how long a host waits for another one that is reachable, although nothing
	// moves. A connection that has broken unnoticed swallows data until it times out, which takes
	// longer than the failure detector needs for a dead node.
	ReachablePatience = time.Minute
)

// The reasons why a delivery can fail, apart from dead letters.
var (
	errRefused   = errors.New("the next host doesn't wait for them any more")
	errSilent    = errors.New("the next host hasn't answered in time")
	errKeepsLost = fmt.Errorf("the connection to the next host has lost the same data %d times", 1+maxRepeats)
	errCancelled = errors.New("this node has stopped waiting for the next host")
)

// sender is the state machine of a [Delivery].
type sender struct {
	parts    uint64        // number of parts in the parcel
	patience time.Duration // see Shipment.Patience

	stage     senderStage
	round     uint64 // changes with each request, so that the receipt of an earlier one is ignored
	confirmed uint64 // number of parts that the receiver has
	sent      uint64 // number of parts that have been passed to the connection
	repeats   int    // how often the first unconfirmed part has been sent again
	// idle is the time since the last progress, and unanswered the time since the latest request
	// has left the connection.
	idle, unanswered time.Duration
}

type senderStage uint8

const (
	sendingParts senderStage = iota // a window of parts is waiting for the connection, or is in it
	asking                          // the same applies to a request without pieces
	awaitingAck                     // the request has arrived or is lost
	ended
)

// senderInput is an event for sender.step.
type senderInput interface{ senderInput() }

type (
	// begun starts the delivery.
	begun struct{}
	// received reports that the request of a round has arrived or is lost.
	received struct{ round uint64 }
	// failed reports that the latest request won't be answered.
	failed struct{ err error }
	// ticked reports that the process has run for some time. flowing is set if the receiver's node
	// has read data of this node meanwhile, and reachable if it answers heartbeats.
	ticked struct {
		ran                time.Duration
		flowing, reachable bool
	}
)

func (begun) senderInput()    {}
func (received) senderInput() {}
func (failed) senderInput()   {}
func (ticked) senderInput()   {}
func (Ack) senderInput()      {}

// senderEffect is an action that the caller of sender.step must perform.
type senderEffect interface{ senderEffect() }

type (
	// request sends the parts from first up to end, which may be none, and asks for an Ack.
	request struct{ round, first, end uint64 }
	// finish ends the delivery. err is nil if all parts have arrived.
	finish struct{ err error }
)

func (request) senderEffect() {}
func (finish) senderEffect()  {}

// step handles one input, and returns the action to perform, or nil.
func (s *sender) step(in senderInput) senderEffect {
	if s.stage == ended {
		return nil
	}
	switch in := in.(type) {
	case begun:
		return s.sendWindow()
	case received:
		if in.round == s.round {
			s.stage, s.unanswered = awaitingAck, 0
		}
	case Ack:
		return s.acknowledged(in)
	case failed:
		if !IsTemporary(in.err) { // otherwise a later tick asks again
			return s.end(in.err)
		}
	case ticked:
		return s.tick(in)
	}
	return nil
}

func (s *sender) acknowledged(a Ack) senderEffect {
	switch {
	case a.Refused || a.Parts < s.confirmed || a.Parts > s.sent:
		return s.end(errRefused)
	case a.Parts > s.confirmed:
		s.confirmed, s.repeats = a.Parts, 0
	case s.repeats == maxRepeats:
		return s.end(errKeepsLost)
	default:
		s.repeats++
	}
	s.idle = 0
	return s.sendWindow()
}

func (s *sender) tick(t ticked) senderEffect {
	s.idle, s.unanswered = s.idle+t.ran, s.unanswered+t.ran
	// On a slow link, a request may wait behind other data for longer than any timeout. Once it has
	// arrived, other traffic says nothing about this delivery.
	if t.flowing && s.stage == sendingParts {
		s.idle = 0
	} else if t.flowing && s.stage == asking {
		s.idle -= t.ran // no reset, or a receiver that reads but never answers would be asked forever
	}
	switch {
	case s.idle >= s.patience && (!t.reachable || s.idle >= ReachablePatience):
		return s.end(errSilent)
	case s.stage == awaitingAck && s.unanswered >= askEvery:
		return s.ask(asking, s.confirmed)
	}
	return nil
}

func (s *sender) sendWindow() senderEffect {
	if s.confirmed == s.parts {
		return s.end(nil)
	}
	s.sent = min(s.confirmed+window, s.parts)
	return s.ask(sendingParts, s.sent)
}

func (s *sender) ask(stage senderStage, end uint64) senderEffect {
	s.stage = stage
	s.round++
	return request{round: s.round, first: s.confirmed, end: end}
}

func (s *sender) end(err error) senderEffect {
	s.stage = ended
	return finish{err}
}

// IsTemporary reports whether err, the error of a request to another host, may be caused by a broken
// or full connection or by overload, so that the request is worth repeating.
func IsTemporary(err error) bool {
	letter, ok := errors.AsType[*actor.DeadLetterError](err)
	if !ok {
		return errors.Is(err, actor.ErrTimeout)
	}
	switch letter.Reason {
	case actor.DropUnreachable, actor.DropConnectionLost, actor.DropBackpressure, actor.DropOverloaded, actor.DropOverBudget:
		return true
	}
	return false
}
