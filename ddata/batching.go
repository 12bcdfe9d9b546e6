package ddata

// batching decides when to send the deltas and requests that the protocol core has buffered. It is
// guarded by Data.mu.
//
// The deltas of writes with the level [Local] are left to the replicator's next turn, so a burst of
// writes needs only one message. A caller that waits for other nodes sends its request immediately,
// unless another request is in flight. In that case the replicator sends all accumulated requests
// when it handles the next reply or tick.
type batching struct {
	inFlight bool // requests were sent during or since the replicator's last turn
	// woken is set if the replicator has been sent a flushDeltas message, and hasn't sent the
	// buffered changes since.
	woken bool
}

// driver identifies the kind of goroutine that has called the protocol core.
type driver uint8

const (
	byReplicator   driver = iota
	byLocalCaller         // a read or write that needs only this node
	byQuorumCaller        // a read or write that waits for other nodes
)

// flushing specifies what a caller of the protocol core must do about the core's buffered messages.
type flushing uint8

const (
	flushLater     flushing = iota // leave the buffer to the replicator's next turn
	flushNow                       // send the buffered messages immediately
	wakeReplicator                 // tell the replicator to send the buffer
)

// next decides, after a call of the protocol core, whether to send the core's buffered messages. by
// identifies the caller. unsent is true if any messages are buffered, and awaited is true if a
// pending read or write is waiting for them to be sent.
func (b *batching) next(by driver, unsent, awaited bool) flushing {
	switch {
	case by == byReplicator:
		*b = batching{inFlight: awaited}
		return flushNow
	case by == byQuorumCaller && awaited:
		if b.inFlight {
			return flushLater
		}
		b.inFlight = true
		return flushNow
	case unsent && !b.woken:
		b.woken = true
		return wakeReplicator
	}
	return flushLater
}
