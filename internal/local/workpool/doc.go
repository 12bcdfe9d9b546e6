// Package workpool has the protocol between the router of troupe.Workers and the pools on the nodes. Package router
// executes the protocol.
//
// A router subscribes to each pool with a [Query], and the pool sends a [Report] of its fitness and its free workers.
// Jobs travel without a wrapper. A query follows the jobs through the same connection and mailbox, so its answer
// accounts for all of those jobs, and for the jobs of other routers.
//
// # Guarantees
//
//   - A pool that doesn't know the protocol counts as fit, and gets its round-robin share.
//   - A pool that fails clearly more jobs than another pool gets at most its equal share, and is never ejected.
//   - In a burst, a pool gets only a few more jobs in advance than other pools, until it has reported on the first jobs.
//   - A pool whose node leaves gets no keys, and only jobs that it has room for, unless the router or all pools stop.
//     Even then, a router sends no more jobs than the pool expects to finish.
//   - A pool that has stopped lingering hands its waiting jobs over to the pools that stay; see [Backlog].
//   - An idle cluster with fit pools sends no messages.
//   - A lost message never loses a job. [Hosts.Overdue] repeats the queries on whose answers jobs may wait.
package workpool

// Reading order: config.go, wire.go, share.go, jobtimes.go, load.go (the pool's side), hosts.go (the router's side).
