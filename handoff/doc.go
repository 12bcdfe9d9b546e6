// Package handoff transfers the in-memory state of an entity, a daemon's worker or a singleton to
// its successor. The transfer happens when the actor moves gracefully: when its node leaves or is
// drained, or its shard is rebalanced. The successor then starts warm, for instance with a full
// cache.
//
// # Guarantees
//
//   - The successor starts with exactly the state that its direct predecessor had when it stopped,
//     or with the state that its factory has made. It never starts from an older state.
//   - A state is used once. An actor that starts again after a failure or after passivation starts
//     cold.
//   - A state is passed only if the actor has stopped without a failure, and has finished its work
//     in time.
//   - A move waits [Timeout] for a transfer, and longer only while the predecessor's node is still sending data.
//   - An encoded state may have [SizeMax] bytes, and the states of one shard [ShardSizeMax] together.
//     The log says when a state is left behind.
//
// # Duties
//
// Register the type of the state with the system's codec registry. Treat the transfer as an
// optimization: after a crash, or when one of the two nodes runs a release without this package,
// the successor starts cold. Persist any state that must not be lost.
//
// # Tour
//
// Implement [Stateful] on the actor. In its method, call [Of] with the field that holds the state,
// and return the result.
package handoff
