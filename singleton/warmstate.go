package singleton

import (
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/internal/warm"
	"github.com/troupe-go/troupe/singleton/internal/core"
)

// A warm state that fits into one message travels inside the succession, which is repeated until
// the next host answers. A larger one is delivered in parts first, and the succession names it. The
// types in this file are used only during the manager's turn.

// outgoingState is the warm state of a [transfer].
type outgoingState struct {
	encoded  []byte
	delivery *deliveryAttempt // sends a large state to the current successor; nil before that begins
	// attached is set if the latest succession contains or names the state.
	attached bool
}

// stateDelivered reports to the manager that a delivery has ended.
type stateDelivered struct {
	attempt *deliveryAttempt
	err     error
}

// deliveryAttempt is the delivery of a large state to one successor.
type deliveryAttempt struct {
	*warm.Delivery
	request core.RequestConfirmation // the request that waits for the delivery
	ended   bool
	err     error // why the delivery has failed, or nil
}

// isBeingDelivered reports whether the succession must still wait for the parts of the state.
func (s *outgoingState) isBeingDelivered() bool { return s.delivery != nil && !s.delivery.ended }

// needsDelivery reports whether the state is too large for a message to the manager to, and its
// delivery hasn't begun.
func (s *outgoingState) needsDelivery(sys *actor.System, to actor.PID) bool {
	return s.delivery == nil && !warm.FitsInline(sys, to, s.encoded)
}

// deliver begins to send the state ahead of the request r. way specifies the receiver and the timeouts.
func (s *outgoingState) deliver(ctx *actor.Context, outflow *warm.Outflow, way warm.Shipment, r core.RequestConfirmation) {
	self, attempt := ctx.Self(), &deliveryAttempt{request: r}
	s.delivery = attempt
	way.States = map[string][]byte{"": s.encoded}
	way.Wrap = func(p warm.Part) any { return statePart{p} }
	way.Done = func(_ int, err error) { resume(self, stateDelivered{attempt, err}) }
	attempt.Delivery = outflow.Deliver(ctx.System(), way)
}

// attach puts a small state into msg, or the name of a large one that has arrived.
func (s *outgoingState) attach(msg *succession) {
	switch {
	case s.delivery == nil:
		msg.State = s.encoded
	case s.delivery.err == nil:
		msg.Parcel = s.delivery.Parcel()
	default:
		return
	}
	s.attached = true
}

// recall prepares the state for another successor.
func (s *outgoingState) recall() {
	if s.delivery != nil {
		s.delivery.Cancel()
	}
	*s = outgoingState{encoded: s.encoded}
}

// drop forgets the state, and counts it as lost if there is one. reason applies unless the state's
// delivery has failed.
func (s *outgoingState) drop(losses *warm.Losses, reason warm.Reason) {
	var cause error
	if s.delivery != nil && s.delivery.err != nil {
		reason, cause = warm.ReasonOf(s.delivery.err), s.delivery.err
	}
	if s.encoded != nil {
		losses.Add(reason, 1, cause)
	}
	s.encoded = nil
	s.recall()
}

// incomingState is the warm state that the previous host has sent for the first instance on this
// node.
type incomingState struct {
	assembly  warm.Assembly
	assembled []byte // the state that assembly has completed, or nil

	// encoded is the state of the latest succession, or nil, and token that succession's token.
	encoded []byte
	token   lease.Token
	// wasUsed is set once an instance has received a state, of which a repetition may still arrive.
	wasUsed bool
}

// add accepts a part of a large state, and returns the answer.
func (s *incomingState) add(p warm.Part) warm.Ack {
	previous := s.assembly.Parcel()
	var completed []byte
	ack := s.assembly.Add(p, func(_ string, state []byte) { completed = state })
	if completed != nil || s.assembly.Parcel() != previous {
		s.assembled = completed
	}
	return ack
}

// accept records the state of a succession. A large state counts only once a succession names it,
// because until then its sender may decide that another host runs first.
func (s *incomingState) accept(msg succession) {
	s.encoded, s.token = nil, msg.Token
	if len(msg.State) > 0 {
		s.encoded = msg.State
	} else if msg.Parcel != (warm.ParcelID{}) && msg.Parcel == s.assembly.Parcel() {
		s.encoded = s.assembled
	}
}

// take returns the state for an instance that starts now, or nil, and forgets everything. follows
// reports whether the instance's lease directly follows the one with the given token.
func (s *incomingState) take(losses *warm.Losses, follows func(lease.Token) bool) []byte {
	encoded := s.encoded
	switch {
	case encoded != nil && !follows(s.token):
		encoded = nil
		losses.Add(warm.LeaseGap, 1, nil)
	case encoded == nil && s.assembly.Parcel() != (warm.ParcelID{}):
		losses.Add(warm.Incomplete, 1, nil)
	}
	*s = incomingState{wasUsed: s.wasUsed || s.encoded != nil}
	return encoded
}
