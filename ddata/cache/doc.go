// Package cache is a replicated in-memory cache. Every node of a cluster holds all entries, and
// sees another node's changes within milliseconds. The cache needs no external server.
//
// # Guarantees
//
//   - Reads are local, and send no message. They return an already decoded value.
//   - [Cache.Set] and [Cache.Remove] take effect immediately on the local node, and are pushed to
//     the other nodes. A node that misses the push gets the change within some seconds.
//   - Values expire after Config.After, and the oldest values are evicted when there are more than
//     Config.KeysMax. Nothing remains of an expired or evicted value.
//   - A node that joins gets all values from the other nodes.
//
// # Duties
//
//   - All nodes need the same Config, the same type V, registered with the system's registry, and
//     clocks that agree to within a fraction of After.
//   - Don't modify a value that was passed to Set or returned by Get, because other readers share
//     the value.
//   - Use the cache only for data that can be reloaded from its source. The cache is empty after
//     all nodes have stopped. If two nodes set a key concurrently, the later timestamp wins.
//   - Between a read of the source and [Cache.Set], another node may have changed the source and
//     removed the key. The cache then has a stale value until it expires. Choose After accordingly.
//
// # Tour
//
// [Start] returns the [Cache] of a node, which has the methods [Cache.Get], [Cache.Set] and
// [Cache.Remove]. The cache is built on package [github.com/troupe-go/troupe/ddata]: each key is an
// LWWRegister.
package cache
