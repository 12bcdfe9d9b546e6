// Package memnet is an in-memory network for tests with several nodes. Every node has its own
// transport, and connections between two nodes can be broken, stalled and cut.
//
// # Guarantees
//
//   - Bytes arrive in order, and without delay, while the connection is open.
//   - Inside a bubble of testing/synctest all goroutines of the network are durably blocked when no
//     bytes move, so hours of silence take no time.
//
// # Duties
//
//   - Name each node by the address that it advertises: [Network.Cut], [Network.Stall] and
//     [Network.Break] find connections by that address.
//
// For faults of real sockets see testkit/multinode; for deterministic simulation of whole clusters
// see testkit/simtest.
package memnet
