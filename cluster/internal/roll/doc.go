// Package roll keeps a node from forming a second cluster on the database of a running cluster.
//
// The network can't tell a node whether a cluster exists, because a firewall that rejects
// connections looks like a machine on which nothing runs. So the members list themselves in a
// record of the journal's lease store, the roll, and read it every second. A node that is about to
// form a cluster reads the roll first. If the roll lists nodes that may still be members, the node
// marks it, which is a call. Any member that reads a call answers by removing the mark. The node
// forms a cluster only if its call stays unanswered.
//
// With discovery through the database, the roll also introduces the nodes to each other. A caller
// first adds its address to a second record, the list of callers. The member that answers the call
// empties that list, and invites the nodes on it.
//
// [Core] is the protocol of one node, without I/O or a clock. It has these invariants:
//
//   - It only delays or forbids forming. It never stops a member or makes one unready.
//   - It has at most one database operation in progress, and every write is a compare-and-swap.
//   - While the members stay the same and nobody calls, it only reads.
//   - The roll stores hashes, so no node can dial a listed member. Otherwise a node on a copy of the
//     database would join the original cluster. For the same reason, a node that uses the list of
//     callers empties it before it forms a cluster, or after it has joined one through seeds.
//   - With discovery through the database, only a successful claim of the roll permits forming.
//
// Start reading with core.go, then caller.go, member.go and discovery.go. record.go and callers.go
// define the stored formats.
package roll
