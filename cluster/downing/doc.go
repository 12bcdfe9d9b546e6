// Package downing decides which members of a cluster to declare dead when some can't talk
// to others. The cause is a crash or a network partition, which look the same from
// outside. The package consists of plain values.
//
// Guarantees:
//
//   - A decision depends only on the view and the settings: nodes with equal views make
//     equal decisions.
//   - In a clean partition, at most one side survives under [KeepMajority], [StaticQuorum]
//     and [KeepOldest]; the others down themselves. Under [LeaseMajority] this holds in
//     any partition, provided that the lease keeps its guarantees.
//   - No node decides until nothing has changed for StableAfter. If links keep breaking
//     and recovering for StableAfter and UnstableFor together, all members go down.
//   - If a side can't be sure, because the other may have seen a member go up or leave, it
//     downs more members rather than fewer, if necessary all.
//   - No member is downed twice, and no Exiting member is downed.
//
// Decisions are based on which pairs of members can talk. The survivors are the largest
// group in which every pair can. So if a single link is broken, only one of its ends goes
// down, and a member that alone reaches both sides stays with the surviving one. Reports
// by members that end up cut off only break their own pairs. A partition that develops
// link by link therefore ends like one that happens all at once.
//
// Members that are joining or weakly up don't count. They share the fate of those they can
// talk to.
//
// Every strategy is wrong for some failure. [KeepMajority] downs all members when more
// than half crash at once, [KeepOldest] may keep two of a hundred, [StaticQuorum] fails
// when the cluster grows, [LeaseMajority] fails when no node can reach the store, and
// [All] never keeps any member. Downed nodes must be restarted, preferably by a process
// supervisor.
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
//
// Reading order: decision.go, role.go, graph.go, strategy.go, assessment.go, resolver.go,
// lease.go.
package downing
