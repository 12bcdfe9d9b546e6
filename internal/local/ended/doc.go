// Package ended tells the components of a node which processes of other nodes are known to have ended.
//
// The cluster adds a node to the [Set] when it has proof of that node's death. A successor then waits
// neither for the removal margin nor for the expiry of the node's leases.
package ended
