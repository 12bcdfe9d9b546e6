// Package outbox has what the three parties of a durable message share: the entity that stores the message, the courier that
// reads it (package courier), and the entity that receives it through package relay.
//
// # Stored formats
//
// All records are events with the name persistence.HandledName, which recoveries and projections of every release skip.
//
//	persistence id                    events
//	the sender's                      a [Message] with the [Tag], in the append of the command that has sent it; see also [AppendExtent]
//	troupe.outbox/TYPE/start          one empty event, which precedes the first message of the type
//	troupe.outbox/TYPE/progress       the courier's [Listing]s; each append ends with a [Progress]
//	troupe.outbox/TYPE/parked/DIGEST  the parked messages of one receiver, each a [Posted]
//	troupe.outbox/TYPE/keys/DIGEST    a [Key] for each message that one entity is returning
//	troupe.outbox/TYPE/refused        the latest dead letters, each a [Posted]
//	troupe.outbox/TYPE/rejected       rejections for retired types, each a [Posted] with only a receiver and its last rejected offset
//
// A reader ignores bytes after the fields that it knows.
package outbox

// Reading order: message.go, key.go, extent.go, position.go, progress.go, declaration.go, inspect.go.
