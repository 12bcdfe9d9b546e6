// Package relay is the entity's end of a feed or a courier. A [Batch] of records travels to an entity as one
// message. On the entity's node, an [Inlet] passes the records to the entity one at a time, each with
// a [Step] as its sender, and answers the batch with a [Result].
//
// # Guarantees
//
//   - An entity gets the next record of a log only after it has confirmed the previous record. So
//     every record before a confirmed [Position] has been handled, and one position for each log
//     suffices for deduplication. The inlet keeps that position in memory; package persistence stores it.
//   - Records of feeds that the inlet has seen confirmed are skipped.
//   - A batch ends after the first record that is confirmed more than 250 ms after its start, so a
//     slow entity reports its progress.
package relay

// Reading order: batch.go, durable.go, send.go, failure.go, inlet.go, hold.go, screen.go.
