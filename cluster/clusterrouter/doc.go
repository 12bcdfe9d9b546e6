// Package clusterrouter provides cluster-aware routers, which balance messages over routees on the
// members of a cluster.
//
// # Tour
//
// [Pool] starts its routees, and [Group] finds existing actors by their paths; [PoolTyped] and
// [GroupTyped] return typed refs. To have one router for the whole cluster instead of one on each
// node, spawn it in a singleton. To send more work to nodes with spare capacity, route with
// router.Weighted and the weights of package clustermetrics.
//
// # Guarantees
//
//   - The routers behave like those of package router: they are ordinary refs, with the same logics
//     and options, and messages go directly from the sender to the routee.
//   - Routees run on members that are Up or WeaklyUp, are reachable, and have all required
//     roles. If the cluster has zones, the routees are in the router's zone, unless
//     GroupConfig.OtherZones is set. A member that no longer qualifies loses its routees
//     immediately, and receives new routees when it qualifies again.
//   - A member that others report as unreachable still qualifies while it answers the router's
//     node, and only one member, or at most half of those that monitor it, report it.
//   - A group drops a routee that stops, and finds a new actor at the same path within 2 s.
//   - A pool keeps as many routees as its limits allow. It replaces a routee that stops or whose
//     node is gone, after a backoff that grows to 30 s if routees keep failing. Each new routee
//     starts on the node that has the fewest routees.
//   - Members that don't run the actors of a group, or don't offer the routees of a pool, are
//     ignored.
//   - Messages wait until this node has joined, and while the only routees of a pool are starting.
//   - When a pool shrinks or stops, its routees handle the messages in their mailboxes before they
//     stop, on whichever node they run. When a routee's own node leaves, the routee has up to 10 s
//     for that.
//
// # Duties
//
//   - For a pool, each node must offer the routees by name (remote.Remote.Offer), and allow members
//     to start them (remote.Access.Spawn, which is empty by default).
//   - For a group, each node must start the actors itself.
package clusterrouter

// Design
//
// Package router does the routing. This package only supplies the list of routees: both Pool and
// Group create a router.Group with a source, which runs an actor that follows the cluster's
// membership and publishes each new list.
//
// For a group, that actor is a lookup. It probes the eligible members for the configured paths, and
// watches what it finds. For a pool, it is a deployment, which decides how many routees run on each
// member, and has one child actor, a slot, for each routee. The slot spawns its routee remotely,
// replaces it when it stops, and is its owner, so the routee's node stops the routee when the slot
// stops. Both lookup and deployment embed a nodeSelector, which selects the eligible members and
// warns if there are none.
//
// The state belongs to these actors, so there are no locks. To lose no message when a pool shrinks,
// a routee is first removed from the published list, and is stopped only after it has worked
// through its mailbox; see removalDelay and slot.retire.
//
// Start reading with nodes.go, then lookup.go and deployment.go.
