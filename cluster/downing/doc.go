// Package downing is the split-brain resolver: it decides which members of a cluster to declare
// dead ("down") when some members are unreachable. A crash and a network partition look the same
// from outside. Programs choose a strategy in cluster.Config.Downing. The package consists of plain
// values.
//
// Guarantees:
//
//   - A decision depends only on the view and the settings: nodes with equal views make
//     equal decisions.
//   - In a clean partition, at most one side survives under [KeepMajority], [StaticQuorum] and
//     [KeepOldest]; the other sides down themselves. Under [LeaseMajority] this holds in any
//     partition, provided that the lease keeps its guarantees.
//   - Members whose processes are proven to have ended are downed at once, if the strategy would down no other member.
//   - Otherwise no node decides about unreachable members until nothing has changed for StableAfter. If links keep breaking
//     and recovering for StableAfter and UnstableFor together, a majority that was connected
//     throughout carries on, and the other members go down. Without such a majority, or under
//     [LeaseMajority] or a strategy of an application, all members go down.
//   - If a side can't be sure, because another side may have seen a member go up or leave, the side
//     downs more members rather than fewer, and all members if necessary.
//   - No member is downed twice, and no Exiting member is downed.
//
// Decisions are based on which pairs of members can communicate. The survivors are the largest
// fully connected group. If a single link is broken, only one of its ends goes down, and a member
// that alone reaches both sides stays with the surviving side. Reports by members that end up cut
// off break only their own pairs. A partition that develops link by link therefore has the same
// outcome as a sudden partition.
//
// Members that are joining or weakly up don't count. Such members survive or go down together with
// the members that they can reach. If a decision downs all members that count, and these are at least two, such
// a member goes down at once, even if the decision doesn't name it.
//
// Every strategy is wrong for some failure. [KeepMajority] downs all members when more than half
// crash at once, [KeepOldest] may keep only two of a hundred members, [StaticQuorum] fails when the
// cluster grows, [LeaseMajority] fails when no node can reach the store, and [All] never keeps any
// member. Downed nodes must be restarted, preferably by a process supervisor.
//
// Programs only choose a strategy. [Resolver], [LeaseAnswer], [Granted], [Refused] and
// [RefusedFor] are exported for Troupe's own package cluster. They keep working like every
// other exported name, but get no new features.
//
// The owner of a [Resolver] must:
//
//   - use the same strategy on every node, with a StableAfter longer than the longest
//     pause of a process;
//   - call [Resolver.Step] with every view, and when [Resolver.Next] says so;
//   - carry out the decisions;
//   - pass the answers to requests for the lease to [Resolver.Answer].
package downing

// Reading order: decision.go, role.go, graph.go, strategy.go, assessment.go, steady.go,
// resolver.go, lease.go, ended.go.
