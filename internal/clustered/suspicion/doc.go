// Package suspicion notifies a node's components of the members of its zone that are currently not
// answering. The heartbeat actor of package cluster publishes the suspected members. Regions,
// singleton proxies, routers and the receptionist then hold back or divert their messages for those
// members. [Set.Avoided] combines the suspicions with the reports of other members, for components
// that choose among interchangeable members.
//
// # Guarantees
//
//   - Suspicion is local to a node, and never moves a shard or singleton. A wrong suspicion only
//     delays or diverts messages.
//   - A subscriber receives the current [Set], and then every change in order, even if the node is
//     low on memory. While the subscriber's mailbox is full, the latest set replaces earlier ones.
//   - A node leaves the set only when it answers again, or long after its removal from the cluster.
//     A subscriber therefore never mistakes a dead node for one that has recovered.
package suspicion
