// Package confirmation lets a component wait until a majority of the cluster has confirmed that it
// still reaches this node. A gateway does so before it acknowledges a client's tells, because a node
// that is cut off would keep them in its buffers until it is downed.
//
// The heartbeat actor of package cluster serves the requests. It sends the other members one
// heartbeat for all requests that are waiting, and counts the answers.
package confirmation
