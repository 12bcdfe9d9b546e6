// Package core is the protocol core of distributed data: a state machine that holds one node's
// data, and decides what to send to other nodes and how many of them must answer. It has no clock,
// lock or network. Package ddata calls the methods of [Core] and performs the actions in the
// [Output] that they return.
//
// # Replication
//
// The delta of a change is sent to all nodes immediately. Deltas merge in any order, so they need
// no sequence numbers or acknowledgements. Gossip repairs lost deltas: the keys are partitioned by
// hash into parts, and in each round two nodes compare the digests (hashes) of the values in one
// part, and exchange the values that differ (Demers and others, Epidemic algorithms for replicated
// database maintenance, 1987). A new node makes an initial copy of all data from a peer, page by
// page.
//
// # Majority reads and writes
//
// A write that a majority has acknowledged is seen by every later read from a majority. Before a
// read returns, it ensures that a majority has the value, so that no later read returns an older
// value (Attiya, Bar-Noy and Dolev, Sharing memory robustly in message-passing systems, 1995).
//
// # Pruning
//
// Counters, sets and maps contain metadata for each node that has changed them. Some time after a
// node's removal, the replica with the lowest address starts a pruning round: it asks all members
// for a digest of their metadata about the removed node. If all digests are equal, every member
// prunes that metadata; see [crdt.Prune]. The removed node is then called a retired replica.
//
// A pruned value refers to a set of retired replicas, which includes all that were pruned from it.
// A round changes only the values that have metadata to prune, and keeps their sets short; see
// prune_plan.go. A set is dropped from memory and deleted from the store when no value refers to
// it; see stored_sets.go.
// With the default PruneAfter, the deletion of an unused set takes up to half an hour.
//
// # Zones
//
// Reads and writes count only the nodes of their own zone. A few nodes of each zone, its zone
// bridges, exchange data with other zones. The
// oldest bridge collects its zone's changes for a tenth of a second, and sends them to the oldest
// bridge of every other zone, which distributes them there. To repair lost changes, all bridges
// compare checksums with other zones. Reads in a new zone wait until it has copied the data of
// another; see zone_copy.go.
//
// A node is removed by its own zone, but a pruning round includes the members of all zones. Pruning
// replaces the contributions of removed nodes to a counter with their total. If each zone pruned
// alone, the totals of two zones could cover different nodes, or different changes of one node. A
// merge would keep the larger total, and lose the changes that only the smaller total contains. So
// nothing is pruned while a zone is cut off, nor while all nodes of a zone are stopped: they may
// restart with changes that only they have stored.
//
// # Durable keys
//
// Durable keys are written to a store. A message which confirms that this node has a value, such as
// the reply to a write or a read, is delayed until that value is stored. Other messages aren't
// delayed. Changes that arrive during a write to the store are batched into the next write.
//
// After a full stop, reads of durable keys wait for the stores of the other nodes; see restart.go.
//
// # Members without a replicator
//
// [Replicas] determines which members run a replicator for the data. The other members are called
// absent. They don't count towards a [Level], aren't zone bridges, and take no part in pruning.
//
// # Large values
//
// A set or map with many entries has a fingerprint: a digest that is updated incrementally. If
// fingerprints differ, a read exchanges recent changes, and gossip reconciles the values, which
// means that it searches for the differing entries and sends only those. Large grow-only sets are
// reconciled too. A value is sent whole if it is small, if most of it differs, if only one of the
// two nodes has pruned it, or if the other node hasn't sent its [Hello] yet.
package core

// # Design
//
// Core keeps an entry for each key, both in a sorted map and in a slice for fast scans. A pending
// read or write is an operation. Flush groups new operations into requests, and Tick resends each
// request to the peers that haven't answered. Core.check decides whether an operation is complete;
// it runs after replies, membership changes and writes to the store.
//
// The package has no locks. Its caller must serialise all calls of Core and Replicas.
//
// The code relies on these invariants:
//
//   - Every change of an entry calls Core.newVersion. The version invalidates cached digests, and
//     shows whether the store is up to date. Versions are local, and are never sent to other nodes.
//   - Messages from non-members are ignored, so a removed node can't add changes after its metadata
//     was pruned.
//   - At most one batch is being written to the store. Each write is a compare-and-swap, and a
//     conflicting record is merged before the next attempt, so nodes can share a store.
//   - The store holds every set of retired replicas that a stored value refers to.
//
// Start reading with core.go, then operation.go and gossip.go.
