// Package clusterrouter provides cluster-aware routers, which balance messages over routees on the
// members of a cluster.
//
// # Guarantees
//
//   - The routers behave like those of package router: they are ordinary refs, with the same logics
//     and options, and without a hop between sender and routee.
//   - Routees run on members that are Up or WeaklyUp, are reachable for every other member, and
//     have all required roles. If the cluster has zones, the routees are in the zone of the router,
//     except as GroupConfig.OtherZones says. A member that no longer qualifies loses its routees
//     immediately, and gets new routees when it qualifies again.
//   - A pool keeps as many routees as its limits allow. The pool replaces a routee that stops or
//     whose node is gone, after a backoff that grows to 30 s if routees keep failing. Each new
//     routee goes to the node that has the fewest routees.
//   - Members that don't have the actors of a group, or don't offer the routees of a pool, are
//     ignored.
//   - Messages wait until this node has joined, and while the only routees of a pool are starting.
//   - A routee handles its mailbox before it stops: when its pool shrinks or ends, wherever the
//     routee runs, and for up to 10 s when its own node leaves.
//
// # Duties
//
//   - For a pool, the nodes offer the routees by name (remote.Remote.Offer) and let
//     members start them (remote.Access.Spawn, which is empty by default).
//   - For a group, the nodes start the actors themselves. Once a node has had a routee, a message
//     to a path without an actor is a dead letter on that node.
//
// # Tour
//
// [Pool] starts routees, [Group] finds them by their paths; [PoolTyped] and [GroupTyped] do the
// same for one type of message. To have one router for the whole cluster instead of one on each
// node, spawn it in a singleton. To send more work to nodes with spare capacity, route with
// router.Weighted and the weights of package clustermetrics.
package clusterrouter

// Reading order: group.go, lookup.go (finds the routees of a group), pool.go, deployment.go (decides
// where those of a pool run), slot.go (starts one and owns it), nodes.go (which members count).
