// Package clustertest runs clusters in tests: all nodes in one process, over a network in
// memory, and in virtual time, so that minutes of silence cost nothing.
//
//	clustertest.Run(t, func(t *testing.T, w *clustertest.World) {
//		nodes := w.Start("a:1", "b:1", "c:1")
//		w.Cut(nodes[0])
//		w.AwaitUp(20*time.Second, nodes[1:]...)
//	})
//
// # Guarantees
//
//   - The test runs in a bubble of testing/synctest: time moves only when every goroutine
//     of every node waits.
//   - At the end all nodes are stopped, even if the test has failed. A node that doesn't stop
//     in order fails the test.
//   - A test fails if a singleton or shard runs on two nodes for long; see cluster/audit.
//   - If a wait times out, the failure shows what each node sees.
//
// # Limits
//
// The order of events within one instant isn't fixed. For clusters that are replayed from
// a seed see testkit/simtest; for the kernel and its sockets start real nodes.
package clustertest
