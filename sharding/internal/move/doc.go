// Package move decides when one entity follows its shard to the next host, and which messages the entity gets until then.
// [Entity] is a pure value: package host passes it inputs, and performs its effects.
//
// # Guarantees
//
//   - A voluntary move stops an entity only at rest: without work, a stash or a message to itself. The exception is a
//     backlog from outside that has outlasted HandOffTimeout, which follows between two messages while no work runs.
//   - A voluntary move becomes forced only by [Force], or at a limit that the program has set; see [Limits].
//   - In a forced move an entity has one HandOffTimeout. It gets only read-only requests, the asks of other entities
//     in forced moves, and the asks with which an actor calls back while it handles an ask from the entity's node.
//     No message overtakes an earlier message of its sender.
//
// # The marker
//
// A mailbox doesn't say which messages an entity has sent to itself. So the host puts a marker into the mailbox, and holds new
// messages until the entity has reached the marker. Whatever is behind the marker then hasn't come through the host. If there
// is no such message, no work and no stash, the entity is at rest.
package move

// Reading order: limits.go, input.go, entity.go, admit.go.
