// Package ended records the nodes whose processes are known to have exited.
//
// The cluster adds a node to the [Set] when it has proof of that node's death. A node that takes
// over its work then waits neither for the removal margin nor for the dead node's leases to expire.
package ended
