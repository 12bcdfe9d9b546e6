// Package ddata replicates CRDTs (conflict-free replicated data types), such as counters, sets and
// maps, across the nodes of a cluster. Every node holds all of this distributed data in memory, and
// can read and update a key at any time, even during a partition. Concurrent changes merge
// automatically.
//
// # Usage
//
// Call [Start] on each node to obtain its [Data]. [Use] returns a [Key] for a name and a type, with
// the methods [Key.Get], [Key.Update], [Key.Changes] and [Key.Subscribe]. Each read or write
// specifies a [Level], the number of nodes that must answer it.
//
// [Data.Page], [Data.Value] and [Data.Stats] are for inspection. An [Entity] keeps a
// CRDT as the state of an event-sourced entity that has replicas in several places.
//
// # Choosing a type
//
//	ORSet         a set; if an element is added and removed concurrently, the addition wins
//	GSet          a set that only grows, and needs less memory
//	PNCounter     a number that every node can increase or decrease
//	GCounter      a number that every node can increase
//	LWWRegister   a single value; the last writer by timestamp wins, so a change may be lost
//	Flag          a switch that can only be turned on
//	LWWMap        a value for each key, as in an LWWRegister
//	PNCounterMap  a number for each key
//	ORMultiMap    a set for each key
//	ORMap         a value of any of these types for each key
//	Custom        a value of your own type, which defines how two values merge
//
// A [VersionVector] isn't replicated by itself. Custom types use it to track the causal order of
// changes.
//
// # Guarantees
//
//   - Nodes that can reach each other converge on the same data, even if messages were lost or
//     delayed. No change is lost, except in last-writer-wins types.
//   - A change is sent to all nodes immediately. Nodes that miss the message receive the change
//     within a few seconds.
//   - Once an Update with [Majority] is acknowledged, every later Get with Majority sees the
//     update, and never returns an older value than an earlier Get with Majority. While nodes join
//     or leave, this guarantee may lag by a few seconds. After all nodes have stopped, it holds
//     for durable keys if the nodes share a store, or return with their stores within a minute.
//   - A removal with Majority cancels every addition that a majority had acknowledged before,
//     and a later update with Majority in the same running zone doesn't restore them.
//   - Get and Changes don't report an existing key as empty because their node is new; see
//     [Data.Ready].
//   - The durable keys in a store belong to one cluster, and Start refuses any other.
//   - A change of a durable key is stored before Update returns, on as many nodes as the [Level]
//     requires.
//   - A member that hasn't called Start stops counting towards a [Level] about two seconds after it
//     is Up. A member that doesn't answer counts until it is removed from the cluster.
//   - A node that leaves gracefully hands its changes to a remaining node, which is in another zone
//     if the whole local zone is leaving. Later changes on the leaving node fail. All blocked calls
//     return when the node stops.
//   - Elements of sets and keys of maps are identified by value, even if a release adds a field to
//     their type.
//   - A value that this node can't decode is logged, and never passes for a missing one. It makes
//     the read of a register or a Custom fail, and any update whose function reads it. Sets and
//     maps keep their other elements readable, and report it with their method Err.
//   - An update that is too large to be sent to other nodes, or would enlarge a value beyond nearly
//     64 MiB, is refused, unless this node is the only one with the data. If a node needs a whole
//     value that fits into no message, its reads fail instead of returning an outdated value. They
//     keep failing if the nodes that have the value leave, until the key is deleted.
//   - A node that missed the deletion of a key can't bring the key back, unless the node was cut
//     off for half of [Config.DeletedFor].
//   - The metadata about a removed node is eventually pruned to 8 bytes, while the node's changes
//     are kept. See [Config.PruneAfter]. Pruning changes only the keys that the node has changed,
//     and waits if it would need more space than it frees.
//   - If the cluster has zones, all zones share the data, but reads and writes wait only for nodes
//     of the local zone: [Majority] means a majority of that zone. A change usually reaches the
//     other zones 100 ms later than a message would. A zone that is cut off keeps working, and the
//     changes of all zones merge when it reconnects.
//
// # Duties
//
//   - The data must fit into the memory of each node. Only durable keys survive when all nodes
//     stop; see [Config.Durable].
//   - Use each key with one type, the same on all nodes, and register the types of elements with
//     the system's registry.
//   - Functions passed to [Key.Update] must be pure, because they may run more than once. They
//     should derive their result from their argument.
//
// # Changes that no majority has acknowledged
//
// A majority read can miss a change that no majority has acknowledged. For example, one node
// changes a map entry from A to B, and that change hasn't reached a majority when the entry is
// removed. The removal cancels only B. Nodes that missed the change still have A, so a read may
// return A until gossip has spread the change.
//
// # Values that fit into no message
//
// A message holds remote.Config.LargeMax less 64 KiB, or 192 KiB without large messages and with
// the default FrameMax. Keep each value below that size. A larger one can arise if you have lowered
// LargeMax, if it grew on a single node, or if the concurrent updates of several nodes add up. The
// nodes that have it still receive its changes. But a node that joins, or has missed more changes
// than fit into a message, logs an error, and its reads of that key fail with codec.ErrTooLarge.
// Other keys still work. Remove elements on the node that the error names, and the reads work again
// after some rounds of gossip.
//
// Shrink such a value before you replace the nodes that have it, because they can't hand it over,
// and only log that. When the last of them has left, the value is lost unless it is durable. Reads
// keep failing until you delete the key.
package ddata

// # Design
//
// A node must be able to merge and forward values whose Go types it doesn't know, and local reads
// and writes should not wait for an actor. The code therefore has three layers. Package
// internal/crdt implements four untyped CRDTs whose elements are bytes. Package internal/core is
// the replication protocol, as a state machine without I/O. This package adds the typed API, the
// lock, the timers, the network and the store.
//
// Each public type, such as ORSet, wraps the type untyped: an immutable value, together with the
// delta of the changes that were made since the value was read. Key.Update is optimistic. It reads
// the value, calls the user's function without a lock, and passes the delta to the core. The core
// rejects the delta if another local update of the key came first, and Update then starts again.
// This upholds the main invariant of the CRDTs: a node makes its changes to a key one after
// another, so it never uses a sequence number twice.
//
// Data owns the core, and Data.mu guards it. Both the goroutines of users and the replicator actor
// call the core through Data.run, which sends the resulting messages after it has released the
// lock. The replicator receives the messages of other nodes, supplies the ticks and the membership,
// writes to the store, and notifies subscribers. Its own state needs no lock.
//
// Besides the keys, a store holds their owner (owner.go) and a record of the nodes that use it
// (bookkeeper.go).
//
// Start reading with key.go, then data.go and replicator.go.
