// Package relay delivers the records of feeds, and durable messages, to an entity. A feed or
// courier sends the entity a [Batch] of records as one message. On the entity's node, an [Inlet]
// passes the records to the entity one at a time, each with a [Step] as its sender, and replies to
// the batch with a [Result]. An ordered source of records, such as one partition of a feed, is
// called a log.
//
// # Guarantees
//
//   - An entity receives the next record of a log only after it has confirmed the previous record.
//     So every record before a confirmed [Position] has been handled, and one position for each log
//     suffices for deduplication. The inlet keeps that position in memory; package persistence
//     stores it. An entity may ask for durable messages sooner, in order to store them in the same
//     append as the previous ones; see [Step.SendNext].
//   - The inlet skips feed records that it knows the entity has confirmed, under either name of their
//     log; see [Batch].Alias.
//   - Once a batch has run for 250 ms, it ends with the next confirmation, so that a slow entity
//     still reports its progress.
package relay

// # Design
//
// Sending one record at a time would cost a network round trip each, and putting a whole batch in
// the mailbox would let later records pass one that has failed. The Inlet therefore steps through
// the batch locally. It has no actor or goroutine: a Step is a virtual ref, and the entity's reply
// to it sends the next record. The Inlet has a cursor for each log and a run for each batch in
// progress. Inlet.mu guards them all, and is never held during a send. Only the first reply to a
// Step counts.
//
// Start reading with batch.go, then inlet.go.
