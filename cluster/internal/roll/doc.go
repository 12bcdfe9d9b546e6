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
// A member reads the roll once a second. It adds its own entry unless the roll is full, answers
// calls, and deletes the entries of removed members. It deletes an entry that it doesn't know after
// 30 s, or when it answers a call. A stopping member tries for at most a second to delete its
// entry. Members rewrite the list of members when the membership changes, and check it every 30 s.
//
// A lone member without discovery may have been replaced while it was paused. If it has completed
// no round for 3 s, it therefore reads the list of members in every round for 15 s, and stops with
// ErrSuperseded if that list names only other nodes. If it stops before it has read the list, it
// leaves its entry, which may be its successor's.
//
// A node without a cluster forms one at once if the database shows no sign of members. Otherwise it
// calls, and forms after 5 s without an answer, or after 15 s once any member has answered. After 2
// s, or at once if the roll is empty, it also dials the listed members. A member counts as dead if
// its address refuses the connection, or leads to another incarnation, secret or cluster name. An
// operation fails after 2 s, and after a failure even an empty roll costs 3 s, in which running
// members restore their entries. To form, the node replaces all entries with its own.
//
// Discovery through the database changes these rules:
//
//   - A call on a roll with entries always lasts 15 s.
//   - A member invites the callers only if it has the setting too.
//   - A member deletes unknown entries and those of downed members only after 30 s, and not when it
//     answers.
//   - A node that has asked a member to admit it, and then hears from no member for 30 s, stops
//     with ErrEvicted. It may have been admitted and removed unawares, and members don't invite a
//     removed incarnation.
//
// Start reading with core.go, then caller.go and member.go. record.go specifies the stored formats.
