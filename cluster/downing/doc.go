// Package downing is the split-brain resolver: it decides which members of a cluster to declare
// dead ("down") when some members are unreachable. A node can't distinguish a crash from a network
// partition, so both sides of a partition must reach compatible decisions without communicating.
// Programs choose a strategy in cluster.Config.Downing.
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
// # Running a resolver
//
// [Resolver], [LeaseAnswer], [Granted], [Refused] and [RefusedFor] are exported for Troupe's own
// package cluster. They keep working like every other exported name, but get no new features.
//
// The owner of a [Resolver] must:
//
//   - use the same strategy on every node, with a StableAfter longer than the longest pause of a
//     process;
//   - call [Resolver.Step] with every view, and at the time that [Resolver.Next] returns;
//   - carry out the decisions;
//   - pass the outcome of each lease request to [Resolver.Answer].
package downing

// Design
//
// A Strategy decides who survives, and the Resolver decides when. Neither has a clock, a lock or
// I/O.
//
// A strategy is a pure function of a view. It builds a graph of the broken links, and searches it
// for the largest fully connected group. A member "counts" if it is active and has the strategy's
// role, if any; only these members add to the size of a group.
//
// The resolver condenses each view into an assessment, and compares it with the previous one to
// decide whether to restart the wait for StableAfter. The central invariant is that a losing node
// must not decide much later than the survivors, which start its work elsewhere after the removal
// margin. A losing node therefore ignores changes that the survivors can't see, and downs itself
// without waiting for a leader.
//
// Start reading with strategy.go, then graph.go and resolver.go.
