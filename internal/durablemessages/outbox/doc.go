// Package outbox defines the types and stored formats of durable messages. They are shared by the
// entity that stores a message, the courier that reads it (package courier), and the entity that
// receives it through package relay.
//
// # Stored formats
//
// All records are journal events named journals.HandledName, which recoveries and projections of
// every release skip.
//
//	persistence id                    events
//	that of the sending entity        a [Message] tagged with [Tag], written atomically with the command's events; see also [AppendExtent]
//	troupe.outbox/TYPE/start          one empty event, which precedes the first message of the type
//	troupe.outbox/TYPE/progress       the courier's [Listing]s; each write ends with a [Progress]
//	troupe.outbox/TYPE/parked/DIGEST  the parked messages of one receiver, each a [Posted]
//	troupe.outbox/TYPE/keys/DIGEST    a [Key] for each refused message that one entity is returning to its sender
//	troupe.outbox/TYPE/refused        the latest dead letters, each a [Posted]
//	troupe.outbox/TYPE/rejected       rejections for retired types, each a [Posted] with only a receiver and its last rejected offset
//
// A decoder ignores any bytes after the fields that it knows.
package outbox

// The package performs no I/O and has no locks. Package persistence imports it, so it has its own
// copy of Offset. Older releases read the same journal during a rolling update, so a format may only
// gain fields at its end.
//
// Start reading with message.go, then progress.go.
