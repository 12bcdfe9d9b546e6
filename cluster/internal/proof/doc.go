// Package proof decides when the process of a member is proven to have ended.
//
// A monitor whose lifeline to a member has ended sends a [Notice] to all members. Each member counts the notices
// by itself. Proof travels outside the gossip, so nodes of release 0.5 and nodes without the setting take no part,
// and proof outlasts the member's removal.
//
// # Guarantees
//
//   - A member is proven dead only when all its remaining monitors have sent a notice, and at least one monitor
//     remains. Monitors that aren't Up or Leaving don't remain, nor do monitors that are proven dead together with the member.
//   - A lost notice only delays the proof: notices are repeated while their subject is a member.
//   - Equal inputs give equal effects.
package proof

// Reading order: message.go, tally.go.
