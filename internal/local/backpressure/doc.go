// Package backpressure makes senders wait for free capacity in a full queue, for as long as the
// queue makes progress. Connections, shards, singletons and gateways use it.
//
// # Guarantees
//
//   - A sender waits until the queue has free capacity, or has made no progress for a timeout.
//     After a timeout, no sender waits until the queue has free capacity again, so a dead receiver
//     delays its senders only once.
package backpressure

// Each queue has a Waiters value, guarded by the queue's own lock. All senders that are blocked on
// the queue share one latch and one timer. The timer polls a progress counter, so that forwarding a
// message needn't reset a timer. A Stall extends one queue's timeout to related queues. Latches are
// opened only after the queue's lock is released.
//
// Start reading with waiters.go, then timer.go and stall.go.
