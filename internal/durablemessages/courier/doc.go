// Package courier reads the durable messages that one entity type has stored in the journal, and
// delivers them to their receivers.
//
// Each node calls [Start] for the sending type, and uses the returned [Outbox] to reach the
// courier, which is a singleton. A message is "decided" once its receiver has durably accepted or
// refused it. A "returned message" carries the IfRefused command of a refused message back to the
// sender.
//
// # Guarantees
//
//   - Every stored message is resent until its receiver has decided it, even after crashes, moves
//     and restarts of the cluster.
//   - A receiver receives the messages from one sending type in journal order. A replaced courier
//     that is still running sends the same messages in the same order, and stops at its next read
//     or write.
//   - A sender's events are deleted only after the messages among them are decided or parked.
//   - The encryption key of a returned message is deleted after the message is decided or parked,
//     and before the saved progress moves past the message.
//   - Stuck receivers don't delay other messages, as long as fewer than 65,536 receivers of one
//     courier are stuck. The exception is the first attempt: every 512 receivers that stop
//     answering delay the other receivers of their type once, by a second.
//   - A courier keeps at most 16,384 messages or 32 MiB in memory, plus the result of one read and
//     the batches of parked messages that are in flight.
//
// # Rejections for a removed entity type
//
// A rejection of messages whose receiving type no member runs is stored before it is carried out,
// so the courier resumes it after a failure. If the type is deployed again before the rejection has
// finished, the messages are still rejected. The rejection is blocked while a sender fails to
// process its IfRefused command, or the receiver's history is damaged. Later messages for that
// receiver then wait until the problem is fixed, even if its type is deployed again.
package courier

// Design
//
// The journal orders all messages of a sending type in one stream, but one failing receiver must
// not hold up that stream. The courier therefore sorts the messages into lanes, one queue for each
// receiver, and moves the lanes of stuck receivers from memory back into the journal ("parking").
//
// The singleton's actor, instance, runs a projection of the sending type's events that have
// outbox.Tag. The projection passes the messages to a child actor, the dispatcher. The dispatcher
// drives the protocol core in internal/core and performs its effects: it sends batches through
// package relay (see attempt), appends parked messages to a StoredQueue, and saves the progress in
// the ledger.
//
// The courier stores everything in the senders' journal, under persistence ids of its own. It
// writes with the singleton's epoch, so a new courier fences the previous one. Because the saved
// progress lags behind delivery, a new courier resends some messages, and receivers recognise the
// duplicates by their offsets.
//
// Only the dispatcher's turns touch the core. Journal calls run on other goroutines, and at most
// one save uses the ledger at a time. usedKeys and retirements are shared with those goroutines,
// and each has its own mutex.
//
// Start reading with outbox.go, then dispatcher.go and delivery.go.
