// Package workpool defines the load-balancing protocol of troupe.Workers, between the routers that
// send jobs and the worker pools on the nodes. Package router executes the protocol.
//
// A router subscribes to each pool with a [Query], and the pool sends a [Report] of its health and
// its free workers. Jobs are sent without a wrapper. A query follows the jobs through the same
// connection and mailbox, so its reply accounts for all of those jobs, and for the jobs of other
// routers.
//
// # Guarantees
//
//   - A pool that doesn't support the protocol counts as healthy, and receives its round-robin
//     share.
//   - A pool whose failure rate is much higher than another pool's receives at most an equal share
//     of the jobs, but is never excluded.
//   - At the start of a burst, no pool receives more than a few jobs more in advance than the
//     others, until it has reported on its first jobs.
//   - A pool that has announced its node's stop receives jobs without a key only if no ready pool
//     remains. Its keys move later, when the node leaves, because all routers have to agree on
//     them.
//   - If all pools are stopping, they receive the waiting jobs in equal shares.
//   - A stopping pool can hand its queue over to other nodes; see [Pool].
//   - An idle cluster with healthy pools sends no messages.
//   - A lost query or report never loses a job. [Hosts.Overdue] repeats the queries whose replies
//     jobs may be waiting for.
package workpool

// # Design
//
// A job should go to a free worker, but a router's knowledge of the pools is always a little out of
// date. Each query therefore carries the number of jobs sent so far, and the report echoes it. The
// router subtracts the jobs that it has sent since then, the unconfirmed jobs, from the reported
// capacity. To hide network latency, that capacity includes the jobs that the pool could start
// within a few round trips, a period called the horizon.
//
// Hosts is the router's side, a protocol core. It keeps the pools of the best rank (health) as
// candidates, and chooses among them by Grade (free capacity). share.go limits pools that fail many
// jobs, and stop.go serves a node that is stopping. The package has no locks; its callers
// synchronise.
//
// Start reading with wire.go, then load.go and hosts.go.
