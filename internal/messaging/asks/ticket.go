package asks

import "sync/atomic"

// Ticket decides a race for a request that waits in a buffer on the asker's node. Either the buffer
// sends the request ([Ticket.Pass]), or the asker times out and withdraws it ([Ticket.Withdraw]).
// After a successful withdrawal, the asker knows that the request has had no effect.
//
// A Ticket is safe for concurrent use. A nil Ticket can always be passed, and never withdrawn.
type Ticket struct{ phase atomic.Uint32 }

const (
	waiting uint32 = iota
	passed
	withdrawn
)

// Pass marks the request as leaving the buffer, so that the asker can no longer withdraw it. It
// returns false if the request has already been withdrawn, and must not be sent.
func (t *Ticket) Pass() bool {
	return t == nil || t.phase.CompareAndSwap(waiting, passed) || t.phase.Load() == passed
}

// Return undoes [Ticket.Pass] for a request that has stayed in the buffer after all, so that the
// asker can withdraw the request again.
func (t *Ticket) Return() {
	if t != nil {
		t.phase.CompareAndSwap(passed, waiting)
	}
}

// Withdraw tries to prevent the buffered request from being sent. It returns true if the request
// will never leave the buffer, and false if [Ticket.Pass] was called first or t is nil.
func (t *Ticket) Withdraw() bool {
	return t != nil && (t.phase.CompareAndSwap(waiting, withdrawn) || t.phase.Load() == withdrawn)
}

// IsWithdrawn reports whether the asker has withdrawn the request.
func (t *Ticket) IsWithdrawn() bool { return t != nil && t.phase.Load() == withdrawn }

// IsWaiting reports whether the request has been neither passed on nor withdrawn.
func (t *Ticket) IsWaiting() bool { return t != nil && t.phase.Load() == waiting }

// IsUntouched reports whether the request has had no effect, and is in no mailbox and on no other node.
func (s State) IsUntouched() bool {
	return !s.IsHandled() && (s.Location() == InTransit || s.Location() == Held)
}
