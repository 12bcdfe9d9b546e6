package ddata

// batching decides when the core's buffered deltas and requests are sent. The core has two
// drivers, the callers of reads and writes and the replicator, and both consult it under Data.mu.
//
// The deltas of local writes are left to the replicator's next turn, so a burst needs one message. A
// caller that waits for other nodes sends its request at once, unless a request is in flight. Then
// the replicator sends it with the next answer or tick, together with the requests made meanwhile.
type batching struct {
	inFlight bool // requests were sent during or since the replicator's last turn
	woken    bool // the replicator has been told to flush, and hasn't had its turn yet
}

// driver is who has called the core.
type driver uint8

const (
	byReplicator   driver = iota
	byLocalCaller         // its level requires no other node
	byQuorumCaller        // its level requires other nodes
)

// flushing is what a driver must do about the core's buffer.
type flushing uint8

const (
	flushLater     flushing = iota // nothing: the replicator's next turn flushes
	flushNow                       // send the buffer
	wakeReplicator                 // tell the replicator to send the buffer
)

// next decides after a call of the core. unsent says that the core has something to send, and
// awaited that an operation waits for it.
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
