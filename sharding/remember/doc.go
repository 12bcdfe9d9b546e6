// Package remember provides stores for remembered entities, which sharding restarts without waiting
// for a message; see sharding.Config.Remember. [New] keeps the entity ids in a journal, and [Share]
// in the memory of the nodes. [KeepHomes] returns a placement strategy that puts shards back on
// their previous hosts.
//
// [New] works with every persistence.Journal. Every shard has its own persistence id, and
// its epoch is the fencing token: a host that was replaced can't write any more.
//
// [Share] needs no database. A majority of the nodes has every change, and each change belongs to
// an epoch, so that the changes of a replaced host have no effect.
package remember

// Reading order: store, entityset, mirror, shared, homes.
