// Package singleton provides cluster singletons: actors of which one instance runs in the whole
// cluster. Every node gets a proxy ref that routes messages to the current instance.
//
// # Guarantees
//
//   - At most one instance runs among the nodes of a role, as long as the downing strategy lets
//     only one side of a partition survive and the nodes on the other side stop within
//     [Config].RemovalMargin. Even if two instances ever run, every instance has a newer epoch than
//     all its predecessors, so a store that checks epochs refuses the old instance's writes.
//   - The instance runs on the oldest node of the role that is Up, and doesn't move while
//     that node is Up. The exception is a node that can't write to the store of [Config].Lease:
//     after five seconds, that node yields to a node that can. The projections of package troupe
//     keep all other guarantees, but are spread over the nodes of their role.
//   - When its node leaves, the instance handles its mailbox, its stash and the results of
//     [actor.Go], and stops before the next instance starts. The instance can pass on its state;
//     see package handoff. The hand-over first waits for the last messages of all senders. It loses messages
//     only if a sender stays silent for too long, or the time for the node's shutdown is used up.
//   - When its node crashes, the next instance starts once the node has been declared dead and the
//     removal margin has passed. An instance that stops by itself is restarted with backoff, and
//     the next instance gets its unhandled messages.
//   - Messages from one sender are delivered in order and at most once. While the location of the
//     instance is unknown, messages are buffered, up to [Config].BufferMax, and Tell waits for
//     room, as it does for a full connection. After 3 s without progress or a hand-over, the oldest messages become
//     dead letters. A crash loses the messages in flight to
//     the node. If an instance has failed, and the next host leaves while it takes over, later messages may overtake the unhandled messages.
//   - Messages for a host whose connection has broken, or that has been silent for about a second, wait on the sender's node, and
//     reach that host or its successor in order. They have at least the room of the connection's buffer, outside [Config].BufferMax.
//     They become dead letters if the connection is still stalled when the host answers, and are left to the connection after
//     remote.Config.DeliverBy.
//     An ask that times out while it waits on its own node is never sent, and is "not done".
//   - A read-only ask (see actor.RequestTraits) whose host fails is sent again, ahead of the waiting messages, and so may be
//     handled twice.
//   - While no node has the role, messages wait and asks time out.
//   - A node that is declared dead stops its instance immediately.
//
// # Duties
//
// Start the singleton on every node of the role: if the oldest node doesn't, no instance runs.
// Register message types with the system's codec registry before they travel to another node. A
// single instance for the whole cluster can become a bottleneck, and when its node crashes, no
// instance runs for some seconds. For many actors with ids, use package sharding.
//
// # Tour
//
// [Start] returns a ref that leads to the instance, wherever it is. [Config].NewWithEpoch gives the
// instance its epoch. [Instances] says where all instances run. Each zone of a cluster has its own
// instance; [Proxy] leads to the instance of another zone.
//
// Every node has one actor per singleton, the manager, which also hosts the proxy. The protocol is
// in internal/core.
package singleton

// Reading order: wire.go, instance.go, bridge.go (the failure of a host), proxy.go, wait.go (why messages wait),
// fitness.go (when a host yields), balancer.go (spreads projections), ref.go (makes senders wait), setup.go, succession.go, manager.go, singleton.go,
// instances.go (where they run), zone.go (to other zones).
