// Package singleton provides cluster singletons: actors of which one instance runs in the whole
// cluster.
//
// Call [Start] on each node. It returns a ref that routes messages to the current instance,
// wherever that instance runs. Use [Config].NewWithEpoch if the instance needs its epoch to fence
// its writes. Each zone of a cluster has its own instance, and [Proxy] returns a ref to the
// instance of another zone.
//
// # Guarantees
//
//   - At most one instance runs among the nodes of a role, as long as the downing strategy lets
//     only one side of a partition survive and the nodes on the other side stop within
//     [Config].RemovalMargin. Even if two instances ever run, every instance has a newer epoch than
//     all its predecessors, so a store that checks epochs refuses the old instance's writes.
//   - The instance runs on the oldest node of the role that is Up, and doesn't move while that node
//     is Up. The exception is a node that can't write to the store of [Config].Lease: after five
//     seconds, that node gives up the instance to a node that can. The projections of package
//     troupe are singletons that are spread over the nodes of their role instead; all other
//     guarantees apply to them.
//   - When its node leaves, the instance handles its mailbox, its stash and the results of
//     [actor.Go], and stops before the next instance starts. The instance can pass on its state;
//     see package handoff. The hand-over first waits for the last messages of all senders. It loses
//     messages only if a sender's node doesn't respond in time, or the time for the shutdown runs
//     out.
//   - A leaving host keeps the unhandled messages until the next host has confirmed them, also if
//     the instance had failed. It resends those that were lost on the way, and turns to the
//     following host if the next one dies or leaves. An ask that may have been lost isn't resent;
//     it fails or times out. After five times the failure detector's timeout without progress,
//     about 20 s, the messages become dead letters. Those that had been sent may still be handled.
//   - When its node crashes, the next instance starts once the node has been declared dead and the
//     removal margin has passed. An instance that stops by itself is restarted with backoff, and
//     the next instance receives its unhandled messages.
//   - Messages from one sender are delivered in order and at most once. A crash loses the messages
//     in flight to the crashed node. Later messages may overtake an instance's unhandled messages
//     if the next host is leaving too, and doesn't know of its leave yet.
//   - While the location of the instance is unknown, up to [Config].BufferMax messages are
//     buffered. Tell blocks while that buffer or the connection is full. If the buffer makes no
//     progress for 3 s and no hand-over is under way, Tell stops blocking and the oldest messages
//     become dead letters. So Tell keeps the newest messages. TryTell, TellFrom and Offer instead
//     return an error that matches actor.ErrMailboxFull where they would displace a message, unless
//     the sender is an ask. They go by the buffer's state at the time of the call, so a message can
//     still be displaced if the instance is lost just after a burst was accepted. An ask that
//     times out frees its place within 200 ms.
//   - While the instance restarts, its host buffers the messages of all nodes, up to its own
//     [Config].BufferMax. Senders on other nodes aren't blocked or refused when that buffer is full.
//   - A leaving node waits about 20 s for an instance to deliver its buffered messages to. If
//     actor.System.Stop has a deadline that is shorter than the stop budget, this wait takes at
//     most half of the time that is left until the deadline. But while the previous host is still
//     handing the instance over, the node waits even if that takes the whole deadline.
//   - If the connection to the host has broken, or the host has been silent for about a second,
//     messages wait on the sender's node, and reach that host or its successor in order. At least
//     as many can wait as would fit in the connection's buffer, and they don't count towards
//     [Config].BufferMax. They become dead letters if the connection is still stalled when the host
//     answers again. After remote.Config.DeliverBy they are passed to the connection, which decides
//     whether they expire. An ask that times out while it waits on its own node is never sent, and
//     its outcome is "not done".
//   - A read-only ask (see actor.RequestTraits) whose host fails is sent again, ahead of the
//     waiting messages, and so may be handled twice.
//   - While no node has the role, messages wait and asks time out.
//   - A node that is declared dead stops its instance immediately.
//
// # Duties
//
// Start the singleton on every node of the role: if the oldest node doesn't, no instance runs.
// Register message types with the system's codec registry before they are sent to another node. A
// single instance for the whole cluster can become a bottleneck, and when its node crashes, no
// instance runs for some seconds. For many actors with ids, use package sharding.
package singleton

// Design
//
// The nodes must agree on who runs the instance although their views of the membership differ, and
// must keep messages in order while the instance moves. The decisions are made by the protocol core
// in internal/core. This package adds the actors, buffers and timers.
//
// Every node has one actor per singleton, the manager. It feeds membership changes and protocol
// messages to the core, and performs the effects that the core returns. On the host, the instance
// is the manager's child. User messages travel from the ref (type front) through the manager's
// mailbox to the proxy, which is a part of the manager. The proxy delivers them to the local
// instance, sends them to the host's manager, or buffers them.
//
// In a hand-over, the leaving host asks all proxies to pause, and waits for their acknowledgements,
// which arrive after their last messages. It then lets the instance finish its work, and sends the
// unhandled messages and the instance's state to the next host (types transfer and inheritance).
// Only when that host has confirmed them, or the transfer has timed out, does it promise never to
// run the instance again, which allows the next host to start.
//
// Four helpers cover special cases. The bridge holds messages back while the host is suspected. The
// leaser acquires and releases the singleton's lease, if it has one. The fitness check gives up the
// instance if the host can't write that lease. The balancer spreads projections over the hosts.
//
// Nearly all state is used only during the manager's turn, and needs no lock. front.mu guards the
// counters by which senders are blocked or refused. life.mu ensures that the manager sends nothing
// to an instance that has begun its PostStop. zoneProxy.mu guards the choice of the entrance to
// another zone.
//
// Start reading with singleton.go, then manager.go and proxy.go.
