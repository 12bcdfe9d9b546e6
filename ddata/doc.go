// Package ddata replicates CRDTs (conflict-free replicated data types), such as counters, sets and
// maps, across the nodes of a cluster. Every node has all of this distributed data in memory, and
// can read and update a key at any time, even during a partition. Concurrent changes merge
// automatically.
//
// # Guarantees
//
//   - Nodes that can reach each other converge on the same data, even if messages were lost or
//     delayed. No change is lost, except in last-writer-wins types.
//   - A change is sent to all nodes immediately. Nodes that miss the message get the change within
//     some seconds.
//   - Once an Update with [Majority] is acknowledged, every later Get with Majority sees the
//     update, and no such Get returns an older value than an earlier Get. While nodes join or
//     leave, this guarantee may lag by a few seconds. After all nodes have stopped, it holds again
//     once they are back.
//   - A change of a durable key is stored before Update returns, on as many nodes as the
//     [Level] requires.
//   - Members that haven't started the data count for no [Level], from about two seconds after they
//     are up. A member that doesn't answer counts until it is removed.
//   - A node that leaves gracefully hands its changes to a remaining node, which is in another zone
//     if the local zone is ending. Later changes fail. Every wait ends when the node ends.
//   - Elements of sets and keys of maps are identified by value, even if a release adds a field to
//     their type.
//   - A node that missed the deletion of a key can't bring the key back, unless it was cut
//     off for half of [Config.DeletedFor].
//   - Nodes that were removed from the cluster leave nothing behind but their changes and 8
//     bytes, see [Config.PruneAfter].
//   - If the cluster has zones, all zones share the data, but reads and writes wait only for nodes
//     of the local zone: [Majority] means a majority of that zone. A change usually reaches the
//     other zones 100 ms later than a message would. A zone that is cut off keeps working, and the
//     changes of all zones merge when it reconnects.
//
// # Duties
//
//   - The data must fit into the memory of each node. When all nodes have stopped, only the
//     durable keys are left, see [Config.Durable].
//   - Use each key with one type, the same on all nodes, and register the types of elements
//     with the system's registry.
//   - Functions given to [Key.Update] must be pure: they may run more than once. They should derive
//     their result from their argument.
//
// # Which type
//
//	ORSet         a set; if an element is added and removed at the same time, the addition wins
//	GSet          a set that only grows, which takes less memory
//	PNCounter     a number that every node can add to
//	GCounter      the same, but it only grows
//	LWWRegister   a single value; the last writer by timestamp wins, so a change may be lost
//	Flag          a switch that can only be turned on
//	LWWMap        a value for each key, as in an LWWRegister
//	PNCounterMap  a number for each key
//	ORMultiMap    a set for each key
//	ORMap         a value of any of these types for each key
//	Custom        a value of a type of your own, which says how two values merge
//
// A [VersionVector] isn't replicated by itself. Custom types use it to track the causal order of
// changes.
//
// # Tour
//
// [Start] returns the [Data] of a node. [Use] returns a [Key] for a name and a type, which has the
// methods [Key.Get], [Key.Update], [Key.Changes] and [Key.Subscribe]. [Running], [Data.Page],
// [Data.Value] and [Data.Stats] are for inspection. An [Entity] keeps a CRDT as the state of an
// event-sourced entity that has replicas in several places.
package ddata

// Read level.go, errors.go, store.go, config.go, settings.go, view.go, identity.go, rebase.go,
// set.go, counter.go, register.go, map.go, maps.go,
// custom.go, version.go, encoding.go, entity.go, wire.go, messages.go, batching.go, data.go, value.go, key.go,
// subscriptions.go, saver.go, health.go, members.go, replicator.go,
// running.go, leave.go, start.go, memory.go, sql.go, stats.go.
