// Package node runs one process of the artifactstate example. It connects the domain with
// Troupe.
//
// Guarantees:
//
//   - A set is answered once its event is in the journal, under the epoch of the grant by
//     which this node hosts the entity's shard.
//   - A node that is asked to leave stops accepting requests, answers the ones it has,
//     hands over its shards, is removed from the cluster, and only then ends.
//   - If the other nodes have removed a node, or a write is refused because the entity has
//     a new owner, the node stops its entities and ends with an error that wraps
//     [ErrRemoved].
//
// Duties: start a new process when one ends with ErrRemoved, use the same seeds for all
// nodes, and let all entity nodes of the cluster share one data file or database.
package node

// Reading order: config.go, store.go, entity.go, journal.go, entities.go, stats.go,
// node.go.
