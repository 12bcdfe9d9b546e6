// Package audit detects singletons and shards that run on two nodes at the same time. Every node of
// a cluster takes part; there is nothing to configure.
//
// # Guarantees
//
//   - Two reachable members that run the same singleton or shard for half a minute are found within
//     another half minute. The auditor logs an error with both owners, publishes a [ClaimedTwice],
//     and counts it.
//   - No hand-over causes an alarm, however long it takes, and neither does a late answer or a node
//     that leaves. An alarm requires proof: one owner has given the same answer both before and
//     after the other owner's answer.
//   - The audit changes nothing, and costs each node one small message every ten seconds.
//
// # Limits
//
// The auditor is the oldest member, and asks only members. The auditor can't see an owner on the
// other side of a partition or in another cluster. Epochs make such owners harmless: see package
// fencing.
//
// # Tour
//
// cluster.Cluster.Audit returns the Audit of a node. [Start] and [Audit.Add] are exported for
// Troupe's own packages: package cluster starts the audit, and packages singleton and sharding
// report what they run. Both functions keep working like every other exported name, but get no
// new features.
package audit

// Read core.go (the comparison as a value), audit.go, wire.go.
