// Package proof decides when there is proof of death for a member: sufficient evidence that its
// process has exited.
//
// A monitor whose lifeline to a member has closed sends a [Notice] to all members, and each member
// counts the notices in its own [Tally]. Notices are sent separately from gossip. Nodes without
// Config.ProofOfDeath therefore take no part, and a proof remains valid after the member's removal.
//
// # Guarantees
//
//   - A member is proven dead only when it has at least one eligible monitor, and all its eligible
//     monitors have sent a notice. A monitor is eligible if it is an active member, and isn't
//     itself proven dead together with the member.
//   - A lost notice only delays the proof, because notices are repeated until the dead node has
//     been removed.
//   - A node forgets the notices about a member that answers a heartbeat which the node sent after
//     it had received them, unless the member is already Down. Copies of those notices never count
//     again. The monitors open new lifelines, so that a later death can still be proven.
//   - The protocol is deterministic.
package proof

// Start reading with message.go, then tally.go.
