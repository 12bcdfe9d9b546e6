// Package clustermetrics shares load metrics among the nodes of a cluster, for adaptive load
// balancing: routers send more work to the nodes with spare capacity.
//
//	metrics, err := clustermetrics.Start(cl, clustermetrics.Config{}) // on every node
//	clusterrouter.Group(sys, "workers", group, router.Weighted{Weights: metrics})
//
// # Tour
//
// [Start] returns the [Metrics] of a node. Pass them to router.Weighted to weight each node by its
// free capacity, [Load.Room]. [Metrics.By] selects another measure, such as [Load.FreeMemory].
// [Metrics.Loads] and [Metrics.Subscribe] are for programs that make their own decisions based on
// load.
//
// # Guarantees
//
//   - Each node measures its own CPU use, its memory use, and how many of its actors wait for a
//     turn and for how long. The metrics are moving averages, so a short burst has little effect.
//   - Other nodes receive the metrics within seconds. In clusters of more than 250 nodes this takes
//     a few seconds longer, because messages have a limited size.
//   - The metrics of nodes that leave, crash or become unreachable are removed.
//   - Routers adapt to the metrics continuously. A node that is low on CPU time or memory receives
//     little work until it has spare capacity again.
//   - Correctness doesn't depend on the metrics. If they are missing or stale, work is only
//     balanced less well.
//
// # Duties
//
//   - Call [Start] on every node, or on all nodes of a [Config.Role]. A node that doesn't call it
//     counts the other nodes' reports as dead letters.
//   - Set GOMEMLIMIT, or a memory limit for the container. Without a limit, the memory in use is
//     compared with the memory of the whole machine.
//   - CPU time is measured on Linux only. On other systems, set [Config.Sample].
package clustermetrics

// Design
//
// Each node runs one collector actor. It samples the node's load, adds the sample to a moving
// average, and sends the reports that it knows to a few random peers. Only a node itself creates
// its reports, and it numbers them, so merging simply keeps the report with the higher number; lost
// or reordered messages do no harm. This logic is in the type core, which performs no I/O.
//
// There are no locks. The collector publishes an immutable snapshot through an atomic pointer for
// Metrics.Loads, and notifies its subscribers. Each weighted router has one subscriber, a
// weightUpdater, which converts the loads into weights.
//
// Start reading with load.go, then core.go and collector.go.
