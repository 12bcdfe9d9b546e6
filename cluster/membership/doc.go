// Package membership holds the types in which a cluster describes its members. A [View], as
// cluster.Cluster.State returns it, lists each [Member] with its [Node] and [Status], and derives the
// leader and the oldest member. An [Event] reports a change, to the subscribers of a cluster. [Config]
// holds the advanced settings of the gossip protocol by which the nodes agree on all this.
//
// A cluster may consist of several zones. Each has its own members and leader, and [View.Zones]
// describes the others.
//
// To test code that takes a view, build one with [Assemble] and [ViewOf].
//
// # Guarantees
//
//   - A member's status only moves forward: joining, weakly up, up, leaving, exiting, down,
//     removed. When two views are merged, the later status wins. Downing can't be undone, and a
//     removed incarnation never rejoins.
//   - Nodes that have received the same gossip have the same view, even if messages were
//     reordered, repeated or lost.
//   - The leader makes members Up, assigns up-numbers and removes members only when every active
//     member has seen exactly the state that the leader acts on. Up-numbers are never reused and
//     never change.
//   - Only the first seed forms a cluster. It doesn't do so while another seed is in a cluster,
//     while a member invites it to join, or, by default, while other seeds can't be contacted.
//   - The size of the state depends on the current members and recent removals, not on the
//     cluster's history. Changes are sent as deltas. An idle member only sends an occasional digest
//     to one other member, whatever the size of the cluster.
//
// # Two clusters with the same name
//
// The first seed waits briefly before it forms a cluster, and the members of an existing cluster
// keep probing the seeds that they have lost. A second cluster can still form if those members
// can't reach the seeds. The two clusters never merge, because they have different creation stamps
// and refuse each other's gossip.
//
// When they come into contact, each reports the other, and one of them shuts down: the one that the
// journal has fenced, otherwise one that is much smaller, otherwise the younger one. A cluster
// doesn't shut down if the other cluster would refuse its nodes.
package membership

// Design
//
// This package contains only read-only values. The protocol that produces them, and the design note
// on it, are in internal/gossip. That package fills in a State through the embedded
// memberdata.Sealed, so that programs see no way to change one. States share their slices, which are
// therefore never modified.
//
// Start reading with view.go, then state.go and event.go.
