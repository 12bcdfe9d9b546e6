// Package downing holds the strategies of the split-brain resolver, which decide which members of a
// cluster to declare dead ("down") when some are unreachable. A node can't distinguish a crash from a
// network partition, so both sides of a partition must reach compatible decisions without
// communicating. Programs choose a strategy in cluster.Config.Downing, the same on every node.
//
// # Choosing a strategy
//
// Every strategy handles some failure badly. [KeepMajority] downs all members when more than half
// crash at once, [KeepOldest] may keep only two of a hundred members, [StaticQuorum] fails when the
// cluster grows, [LeaseMajority] fails when no node can reach the store, and [All] never keeps any
// member. Downed nodes must be restarted, preferably by a process supervisor.
//
// Decisions are based on which pairs of members can communicate. The survivors are the largest
// fully connected group. If a single link is broken, only one of its ends is downed, and a member
// that alone reaches both sides stays with the surviving side. A report of unreachability affects
// only the link between the reporter and its subject, so a partition that develops link by link has
// the same outcome as a sudden one.
//
// Only active members are counted. Members that are Joining or WeaklyUp survive or are downed
// together with the members that they can reach. If a decision downs all active members, and there
// are at least two, a Joining or WeaklyUp member downs itself at once, even if the decision doesn't
// name it. One that has lost its links to all active members downs itself after StableAfter.
//
// # Guarantees
//
//   - A decision depends only on the view and the settings: nodes with equal views make equal
//     decisions.
//   - In a clean partition, where all links between the sides break, at most one side survives
//     under [KeepMajority], [StaticQuorum] and [KeepOldest]; the other sides down themselves. Under
//     [LeaseMajority] this holds in any partition, provided that the lease keeps its guarantees.
//   - Members with proof of death are downed at once, if the strategy would down no other member.
//   - Otherwise, no node decides about unreachable members until nothing has changed for
//     StableAfter. If links keep breaking and recovering for StableAfter plus UnstableFor, a
//     majority that was connected throughout survives, and the other members are downed. Without
//     such a majority, or under [LeaseMajority] or a custom strategy, all members are downed.
//     Under [KeepOldest], that majority survives only if it includes the oldest member.
//   - If the outcome is uncertain, because another side may have seen a member become Up or leave,
//     a side downs more members rather than fewer, and all members if necessary.
//   - No member is downed twice, and no Exiting member is downed.
//
// # Writing a strategy
//
// Implement [Strategy] as a pure function of the view. The cluster decides when to apply it, and
// carries out the [Decision]. To test it, build views with [membership.Assemble].
package downing
