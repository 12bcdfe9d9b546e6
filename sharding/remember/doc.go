// Package remember provides stores for remembered entities, which sharding restarts without waiting
// for a message; see sharding.Config.Remember. [New] keeps the entity ids in a journal, and [InCluster]
// in the memory of the nodes. [Share] is InCluster with settings. [KeepHomes] returns a placement
// strategy that puts shards back on their previous hosts.
//
// [New] works with every persistence.Journal. Every shard has its own persistence id, and its epoch
// is the fencing token: a host that was replaced can't write any more.
//
// [Share] needs no database. It replicates every change to a majority of the nodes, and tags the
// change with the shard's epoch, so that the changes of a replaced host have no effect.
package remember

// Design
//
// Both stores must ensure that a shard's new host sees every change that was acknowledged to the
// former host. Store relies on the journal's claim for that. It appends events that list started
// and stopped ids, and periodically compacts them. Its mutex guards only the map of cached shards.
//
// Shared keeps one CRDT per shard, an entitySet, in package ddata. A new host writes its epoch to a
// majority before it reads, and every update reads from a majority after it writes. So either the
// new host sees the update, or the former host sees the new epoch and fails. A mirror caches the
// decoded set under its own mutex.
//
// Start reading with store.go, then shared.go.
