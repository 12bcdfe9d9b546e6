// Package singleton runs one instance of an actor in a whole cluster, and finds it.
//
// # Guarantees
//
//   - At most one instance runs among the nodes of a role, as long as the downing
//     strategy lets only one side of a partition carry on and the nodes on the other side
//     stop within [Config].RemovalMargin. Even if two ever run, every instance has a
//     newer epoch than all before it, so a store that checks epochs refuses writes of the
//     old one.
//   - The instance runs on the oldest node of the role that is Up, and doesn't move while
//     that node is Up.
//   - When its node leaves, the instance handles its mailbox, its stash and the results of
//     [actor.Go], and stops before the next one starts. It can pass on its state; see package
//     handoff.
//   - When its node crashes, the next instance starts once the node has been declared
//     dead and the margin is over. An instance that stops by itself is started again,
//     after a growing pause. The next instance gets the messages that it hasn't handled.
//   - Messages from one sender are delivered in order and at most once. While the
//     location of the instance is unknown, they wait, up to [Config].BufferMax; the
//     excess becomes dead letters. A hand-over loses no message; a crash loses those on
//     their way to the node.
//   - A node that is declared dead stops its instance at once.
//
// # Duties
//
// Start the singleton on every node of the role: if the oldest one doesn't, no instance
// runs. Register message types with the system's codec registry before they travel to
// another node. A single instance for the whole cluster can become a bottleneck, and when
// its node crashes, there is none for some seconds. For many actors with ids, use package
// sharding.
//
// # The tour
//
// [Start] returns a ref that leads to the instance, wherever it is. [Config].NewWithEpoch
// gives the instance its epoch. [Instances] says where all instances run. Each zone of a
// cluster has an instance of its own; [Proxy] leads to that of another zone.
//
// Every node has one actor per singleton, the manager, which also hosts the proxy. The protocol is
// in internal/core. Reading order: wire.go, instance.go, proxy.go, wait.go (why messages wait),
// manager.go, singleton.go,
// instances.go (where they run), zone.go (to other zones).
package singleton
