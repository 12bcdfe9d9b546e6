// Package backpressure makes senders wait for room in a full queue, for as long as the queue moves.
// Connections, shards, singletons and gateways share it.
//
// # Guarantees
//
//   - A sender waits until the queue has room, or has made no progress for a timeout. After a timeout, no
//     sender waits until the queue has room again, so a dead receiver delays its senders only once.
package backpressure

// Reading order: timer, waiters, stall, departures.
