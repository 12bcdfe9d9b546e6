package askstate

import "sync/atomic"

// Ticket belongs to a request that waits in a buffer of its asker's node. Either the buffer passes the request on, or
// the asker withdraws the request at its timeout, and then knows that the request has had no effect. A ticket is safe for
// concurrent use. A nil ticket is never withdrawn.
type Ticket struct{ phase atomic.Uint32 }

const (
	waiting uint32 = iota
	passed
	withdrawn
)

// Pass reports whether the request may leave the buffer. From then on, the request can't be withdrawn.
func (t *Ticket) Pass() bool {
	return t == nil || t.phase.CompareAndSwap(waiting, passed) || t.phase.Load() == passed
}

// Return undoes Pass for a request that has stayed in the buffer.
func (t *Ticket) Return() {
	if t != nil {
		t.phase.CompareAndSwap(passed, waiting)
	}
}

// Withdraw reports whether the request will never leave the buffer.
func (t *Ticket) Withdraw() bool {
	return t != nil && (t.phase.CompareAndSwap(waiting, withdrawn) || t.phase.Load() == withdrawn)
}

// IsWaiting reports whether the request has been neither passed on nor withdrawn.
func (t *Ticket) IsWaiting() bool { return t != nil && t.phase.Load() == waiting }

// IsUntouched reports whether the request has had no effect, and is in no mailbox and on no other node.
func (s State) IsUntouched() bool {
	return !s.IsHandled() && (s.Location() == InTransit || s.Location() == Held)
}
