// Package audit detects singletons and shards that run on two nodes at the same time. Every node of
// a cluster takes part, and there is nothing to configure. The oldest member acts as the auditor:
// it periodically asks the members what they run, and compares the answers.
//
// Package cluster starts the audit, and packages singleton and sharding report what they run with
// [Audit.Add]. They find the Audit of a node through package clusteraccess.
//
// # Guarantees
//
//   - If two reachable members run the same singleton or shard for half a minute, that is detected
//     within another half minute. The auditor logs an error with both owners, publishes a
//     [ClaimedTwice], and counts it.
//   - A slow hand-over, a late answer or a leaving node never causes a false alarm. An alarm
//     requires proof of an overlap: one owner has reported the same ownership both before and after
//     the other owner's report.
//   - The audit only observes, and costs each node one small message every ten seconds.
//
// # Limits
//
// The auditor asks only reachable members, so it can't see an owner on the other side of a
// partition or in another cluster. Epochs make such owners harmless; see package fencing.
package audit

// Design
//
// Every node runs an auditor actor, which answers questions from the sources registered with
// Audit.Add. On the oldest member, the actor also sends the questions, and passes the answers to
// core, a state machine without I/O. Answers carry the number of their round, and late ones are
// dropped. Audit.mu guards only the list of sources, and isn't held while they are called.
//
// Start reading with core.go, then audit.go.
