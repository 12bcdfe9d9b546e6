// Package directory records which actors provide each service and subscribe to each topic, for one
// actor system. Packages actor/receptionist and pubsub are its typed interfaces, and package
// receptionist replicates it across a cluster.
//
// # Guarantees
//
//   - A registration or deregistration takes constant time, and has taken effect when the call
//     returns. Removing a stopped actor takes time in proportion to its own entries.
//   - Messages are sent on the caller's goroutine, and never wait for a full mailbox.
//   - No lock is held while a message is sent or user code is called.
//   - A key without actors and listeners uses no memory.
package directory

// # Design
//
// Callers use the Directory directly, so that registrations and publications don't queue up in one
// actor. Directory.mu guards all state. Operations take immutable snapshots of the sets under the
// lock, and send after releasing it. The receptionist actor does only the work that needs an actor:
// it watches the registered actors, and sends listings (the current actors under a key) to
// listeners. Code that creates work for that actor or for the replicator must release the lock with
// Directory.unlock, which wakes them.
//
// An entry belongs to one name and one description of the message Type. Nodes may describe a type
// differently, for example during a rolling update that renames it, so a look-up combines all
// entries that match. An entry has three kinds of recipients: local actors, actors on other nodes,
// and durable recipients. The last are entities and singletons, which belong to no node and stay
// registered until they are deregistered.
//
// In a cluster, a Replicator collects the local changes and applies those of other nodes. For a
// topic, other nodes learn only that this node has subscribers. They send each publication once to
// an actor here, the relay, which distributes it locally.
//
// If the node has streams of the topic, each publication carries a count of the earlier ones, by
// which the relay detects a loss. tally.go holds that protocol, outlets.go the publisher's state, and
// streams.go the receiver's.
//
// A node that has just joined doesn't know the other nodes' entries yet, so an empty result proves
// nothing. Until those entries arrive, look-ups that find nothing wait, and messages for other
// nodes are held back (startup.go).
//
// Start reading with key.go, then directory.go and send.go.
