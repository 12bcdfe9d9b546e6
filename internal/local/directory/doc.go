// Package directory is the table of services and topics of one actor system. Packages
// actor/receptionist and pubsub are its typed interfaces, and package receptionist replicates it.
//
// # Guarantees
//
//   - A registration or deregistration takes constant time, and has taken effect when the call
//     returns. Removing a stopped actor takes time in proportion to its own entries.
//   - Messages are sent on the caller's goroutine, and never wait for a full mailbox.
//   - No lock is held while a ref or a function of the program is called.
//   - A key without actors and listeners takes no memory.
//
// # Design
//
// A [Directory] is guarded by a mutex. The receptionist actor does what needs an actor: it watches
// the registered actors and sends the listings. In a cluster, a [Replicator] takes the local
// changes and reports those of other nodes.
//
// An entry belongs to one description of a message [Type]. Nodes describe a type differently, for
// example during a rolling update that renames it, so a look-up combines all entries that match.
package directory

// Read key.go, encoding.go, set.go, directory.go, register.go, durable.go, replication.go, lookup.go,
// listing.go, send.go, pick.go, relayed.go, startup.go, serve.go, unreplicated.go, sendable.go,
// unheard.go, streams.go.
