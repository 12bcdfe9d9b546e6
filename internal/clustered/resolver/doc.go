// Package resolver is the split-brain resolver of one node: it follows the node's views, and applies
// a downing strategy when a decision is due. Package downing states the guarantees.
//
// The owner of a [Resolver] must:
//
//   - use the same strategy on every node, with a StableAfter longer than the longest pause of a
//     process;
//   - call [Resolver.Step] with every view, and at the time that [Resolver.Next] returns;
//   - carry out the decisions;
//   - pass the outcome of each lease request to [Resolver.Answer].
package resolver

// Design
//
// A Strategy decides who survives, and the Resolver decides when. Neither has a clock, a lock or
// I/O.
//
// A strategy is a pure function of a view. Those of package downing search a linkgraph.Graph of the
// broken links for the largest fully connected group. The tests here cover the strategies too.
//
// The resolver condenses each view into an assessment, and compares it with the previous one to
// decide whether to restart the wait for StableAfter. The central invariant is that a losing node
// must not decide much later than the survivors, which start its work elsewhere after the removal
// margin. A losing node therefore ignores changes that the survivors can't see, and downs itself
// without waiting for a leader.
//
// Start reading with resolver.go, then assessment.go and lease.go.
