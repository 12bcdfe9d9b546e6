// Package move decides when one entity follows its shard to the next host, and which messages the
// entity receives until then. [Entity] is a state machine without I/O, clock or locks: package host
// passes it inputs, and performs its effects.
//
// A move is either voluntary, as in a rebalance, or forced, as when the host leaves. Only a forced
// move has a deadline.
//
// # Guarantees
//
//   - A voluntary move stops an entity only at an idle moment, when it has no background work, no
//     stash and no message to itself. The exception is an entity whose backlog of messages from
//     other senders lasts longer than HandOffTimeout. It is stopped between two messages while no
//     work runs, and the backlog moves with it.
//   - A voluntary move becomes forced only through the input [Force], or at a configured limit; see
//     [Limits].
//   - In a forced move, an entity has one HandOffTimeout to finish. It receives only read-only
//     requests, asks from other entities in forced moves, and callbacks: asks from an actor that is
//     itself handling an ask from the entity's node. No message overtakes an earlier message of the
//     same sender.
//
// # The marker
//
// A mailbox doesn't record which messages an entity has sent to itself. So the host appends a
// marker to the mailbox, and buffers new messages until the entity has reached the marker. Any
// message behind the marker then didn't come through the host. If there is no such message, no work
// and no stash, the entity is idle.
package move

// Design
//
// A busy entity alternates between two states. In Checking, new messages are buffered while the
// marker tests whether the entity is idle. In Working, the entity receives messages again, because
// its work or stash may depend on them. Service.Select selects the buffered messages that can be
// delivered without reordering. The host serialises all calls with the lock of the shard's route.
//
// Start reading with input.go, then entity.go.
