// Package courier takes the durable messages of one type of entities from the journal to their receivers.
//
// A courier is a singleton. Its instance is a projection of the type's records with the tag of package outbox. The projection hands
// the messages to a child, the dispatcher, which drives package core: it sends batches through package relay, parks the messages of
// stuck receivers, and saves the progress. All that a courier stores is in the senders' journal, under the singleton's epoch.
//
// # Guarantees
//
//   - Every stored message is sent until its receiver has decided it, also after crashes, moves and restarts of the cluster.
//   - A receiver gets the messages of one type of senders in the order of the journal. A former courier that still runs sends
//     the same messages in the same order, and stops at its next read or write.
//   - Events are deleted only after the messages among them are decided or parked.
//   - The key of a returned message is deleted after the message is decided or parked, and before the saved progress passes it.
//   - Stuck receivers don't delay other messages, while fewer than 65,536 receivers of one courier are stuck. Only the first attempts
//     compete: when receivers fall silent, every 512 of them delay the other receivers of their type by a second, once.
//   - A courier keeps at most 16,384 messages or 32 MiB in memory, plus one read and the batches of parked messages in flight.
package courier

// Reading order: outbox.go, request.go, instance.go, dispatcher.go, delivery.go, operate.go, status.go, store.go, ledger.go, parked.go;
// then, for refusals and rare situations: keys.go, reject.go, retirements.go, records.go, members.go, stranded.go.
