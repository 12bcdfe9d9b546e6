// Package roll keeps a node from forming a second cluster on the database of a running cluster.
//
// The network can't tell a node whether a cluster exists, because a firewall that rejects
// connections looks like a machine on which nothing runs. So the members list themselves in a
// record of the journal's lease store, the roll, and read it every second. A node that is about to
// form a cluster reads the roll first. If the roll lists nodes that may still be members, the node
// marks it, which is a call. Any member that reads a call answers by removing the mark. The node
// forms a cluster only if its call stays unanswered.
//
// Members without a store, or with an outdated password, can't answer. So the members keep their
// addresses in a second record, the list of members. A caller that gets no answer dials them, and
// forms no cluster while one of them is running.
//
// With discovery through the database, the roll also introduces the nodes to each other. A caller
// first adds its address to a third record, the list of callers. The member that answers the call
// empties that list, and invites the nodes on it.
package roll

// Design
//
// Core is the protocol of one node, without I/O or a clock. It has these invariants:
//
//   - It delays or forbids forming, and never makes a member unready. It stops a member only if that
//     is alone in its cluster, has been absent, and then finds other nodes in the list of members.
//   - It has at most one database operation in progress, and every write is a compare-and-swap.
//   - While the members stay the same and nobody calls, it only reads.
//   - A node never joins a member whose address it has read. Otherwise a node on a copy of the
//     database would join the original cluster. For the same reason, a node that uses the list of
//     callers empties it before it forms a cluster, or after it has joined one through seeds.
//   - Only a successful claim of the roll permits forming. An error of the database never does.
//
// Start reading with core.go, then caller.go and member.go. record.go, list.go and callers.go
// define the stored formats.
