// Package clustermetrics shares load metrics among the nodes of a cluster, for adaptive load
// balancing: routers send more work to the nodes with spare capacity.
//
//	metrics, err := clustermetrics.Start(cl, clustermetrics.Config{}) // on every node
//	clusterrouter.Group(sys, "workers", group, router.Weighted{Weights: metrics})
//
// # Guarantees
//
//   - Each node measures itself: CPU time, memory, and how many of its actors wait for a turn, and
//     for how long. The metrics are moving averages, so a short burst changes little.
//   - Other nodes receive the metrics within seconds. In clusters of more than 250 nodes, spreading
//     takes some seconds longer, because messages have a limited size.
//   - Nodes that leave, crash or can't be reached are forgotten.
//   - Routers follow the metrics continuously. A node that is short of CPU time or memory gets
//     little work until it has spare capacity again.
//   - Correctness doesn't depend on the metrics. If they are missing or stale, work is only
//     balanced less well.
//
// # Duties
//
//   - Call [Start] on every node, or on all nodes of a [Config.Role]. A node that doesn't would
//     count the reports that it receives as dead letters.
//   - Set GOMEMLIMIT, or a memory limit for the container. Without a limit, the memory in use is
//     compared with the memory of the whole machine.
//   - CPU time is measured on Linux only. On other systems, set [Config.Sample].
//
// # Tour
//
// [Start] returns the [Metrics] of a node. The metrics are the weights for router.Weighted, by
// [Load.Room]; [Metrics.By] takes another measure, such as [Load.FreeMemory]. [Metrics.Loads] and
// [Metrics.Subscribe] are for programs that make their own decisions based on load.
package clustermetrics

// Reading order: config, load, core (what a node knows and which nodes it tells, as a value), wire,
// procfs, machine (measure this node), metrics, collector (the actor), weights.
