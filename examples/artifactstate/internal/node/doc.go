// Package node runs one process of the artifactstate example. [Run] connects the domain logic and
// the HTTP API with Troupe.
//
// Guarantees:
//
//   - A write request is answered once its event is in the journal. The write carries the epoch of
//     this node's grant for the entity's shard, so a former host is fenced.
//   - A node that is asked to leave stops accepting requests, finishes those in progress, hands off
//     its shards and is removed from the cluster before Run returns.
//   - If the other nodes have removed a node, or a write is refused because the entity has a new
//     owner, the node stops its entities and Run returns an error that wraps [ErrRemoved].
//
// The caller must start a new process after ErrRemoved, use the same seeds for all nodes, and give
// all entity nodes of the cluster the same data file or database.
package node

// Package troupe assembles the node, and service.setup adds the example's components. Entity nodes
// host the entities and open the store; endpoints are sharding proxies without a store. The type
// journal wraps the store in order to detect a fenced write, after which the node downs itself. A
// singleton collects the statistics for /stats, and an actor on each entity node reports the health
// of the store for /ready.
//
// Start reading with node.go, then entity.go and journal.go.
