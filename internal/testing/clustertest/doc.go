// Package clustertest runs clusters in tests. All nodes run in one process, over an in-memory
// network and in virtual time, so a test can wait for long timeouts at almost no cost.
//
//	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
//		nodes := w.Start("a:1", "b:1", "c:1")
//		w.Cut(nodes[0])
//		w.AwaitUp(20*time.Second, nodes[1:]...)
//	})
//
// # Guarantees
//
//   - The test runs in a testing/synctest bubble: time advances only when every goroutine of every
//     node is blocked.
//   - All nodes are stopped at the end, even if the test has failed. The test fails if a node
//     doesn't shut down gracefully.
//   - The test fails if a singleton or shard runs on two nodes for long enough that the audit
//     reports it.
//   - If a wait times out, the failure message includes each node's view of the membership.
//
// # Limits
//
// Events at the same virtual instant run in no fixed order. Use testkit/simtest for runs that are
// reproducible from a seed, and real nodes to test the behaviour of the kernel and its sockets.
package clustertest
