// Package handoff transfers the in-memory state of an entity, a daemon's worker or a singleton to
// its successor. The transfer happens when the actor moves gracefully: when its node leaves or is
// drained, or its shard is rebalanced. The successor then starts warm, for instance with a full
// cache.
//
// To use it, implement [Stateful] on the actor. In WarmState, call [Of] with a pointer to the field
// that holds the state, and return the result.
//
// # Guarantees
//
//   - The successor starts either with exactly the state that its direct predecessor had when it
//     stopped, or cold, with the state that its factory created. It never starts from an older
//     state.
//   - A state is used once. An actor that starts again after a failure or after passivation starts
//     cold.
//   - A state is transferred only if the actor has stopped without a failure, and has finished its
//     work in time.
//   - A move waits for a transfer as described at [Timeout], and longer only while the
//     predecessor's node is still sending data.
//   - An encoded state may be up to [SizeMax] bytes, and the states of one shard up to
//     [ShardSizeMax] in total. A state that can't be transferred is reported in the log.
//
// # Duties
//
// Register the type of the state with the system's codec registry. Treat the transfer as an
// optimisation: after a crash, or when one of the two nodes runs a release without this package,
// the successor starts cold. Persist any state that must not be lost.
//
// This package is unrelated to the internal package sharding/internal/handoff, which is the state
// machine that decides how a shard leaves its host.
package handoff
