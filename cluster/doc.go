// Package cluster joins actor systems into a cluster, with gossip-based membership, failure
// detection and split-brain resolution. Call [Start] on each node, and then start sharding,
// singletons or distributed data on the returned [Cluster].
//
// # Guarantees
//
//   - An actor system joins at most one cluster, once in its life. The system joins through its
//     seeds, and only the first seed ever forms a cluster.
//   - A node becomes a member only after it has exchanged heartbeats with every reachable member, so a
//     node that reaches only some members affects none. A member of release 0.4 admits nodes
//     without this check.
//   - Every member eventually knows all members with their roles, status and age. A
//     node's knowledge never goes back to an older state. See package membership.
//   - A node that crashes or is cut off is marked unreachable after about four seconds.
//     Unless [Config.Downing] says otherwise, the side with the majority declares the
//     rest dead after five more seconds, and those nodes stop themselves.
//   - The work of a node that the strategy has downed starts elsewhere only when that node must have stopped itself,
//     even if its links broke one after another. That assumes that no process is paused, that the members answer the
//     leader within a second, and that no member is of release 0.5. A node that loses all links at once and is downed
//     early gets only the removal margin. Under downing.LeaseMajority, so does a side whose own links keep breaking.
//     docs/concepts/split-brain.md lists these cases.
//   - With [Config.ProofOfDeath], a member whose process has ended is removed at once, if the strategy would down no
//     other member. Silence, a reset and a refused connection are never proof.
//   - A node that leaves or is declared dead ([Cluster.Ended]) first tells its
//     subscribers, sends no more heartbeats, and stops its system. That incarnation never
//     comes back; restart the process.
//   - When a member is removed, every watcher of its actors gets Terminated, and this node accepts
//     nothing more from that incarnation. A new incarnation at the same address is accepted, and
//     replaces the old incarnation immediately.
//   - Heartbeats have their own actor and use the control connection, so neither a busy node nor a
//     node with heavy gossip looks dead. A node that wakes up after a pause doesn't report others
//     as unreachable.
//   - Of two clusters with one name that can reach each other, one stops: a cluster that the journal
//     has fenced, else a much smaller one, else the younger one. No cluster gives way to one that would
//     refuse its nodes.
//   - A zone ([Config.Zone]) that is cut off from the other zones keeps running. No node is
//     declared dead because of another zone.
//
// # Duties
//
//   - List the same first seed, and use the same downing strategy, on all nodes.
//   - Keep clocks roughly in sync. The clock of a node that forms a cluster must not be
//     behind the clock of an earlier first node, because its creation stamp is the first
//     part of every epoch. If you can't rely on clocks, set Membership.CreatedAfter to
//     the largest stamp in the journal.
//   - If you run something that may exist only once in the cluster, subscribe, and stop that work
//     when [membership.Ended] arrives.
//   - Restart processes that exit, or let a [Runner] restart the node within the process.
//   - Exit a process only after its system has stopped. By then, the members that a downed node monitors and
//     can reach have read its last messages, such as "my side goes down", or half a second has passed.
//
// # Tour
//
// [Start] joins and returns when the node is Up; [Open] returns immediately. [Cluster.State] is the
// current view; [Cluster.Subscribe] and [Cluster.Events] report changes. [Cluster.Members],
// [Cluster.Unreachable], [Cluster.Down] and the like are for operators; [Cluster.AdminRef] accepts
// the same commands from other nodes. [Runner] runs a node in one call. [Cluster.Audit] looks for
// singletons and shards that run twice. [Cluster.Leave], or stopping the system, leaves gracefully:
// components that have something to hand over add tasks to the phases of the system's coordinated
// shutdown.
package cluster

// Reading order: errors.go, heartbeat.go and lease.go (settings), contacts.go, stats.go, feed.go,
// cluster.go (the config and the handle), zones.go, declaration.go, settings.go, config.go (checks and
// defaults), margin.go (how long a losing side may take), ready.go, events.go, command.go, admin.go,
// wire.go, leave.go, heartbeat_state.go, suspicion_state.go, suspector.go, zonelinks.go and heartbeat_actor.go (failure detection),
// presence.go (a second cluster isn't ready), comparison.go and
// comparer.go (settings that nodes must share), remover.go (downed members that may still run),
// prover.go (proof of death), downing.go, admission.go,
// daemon.go (drives the membership core),
// start.go, runner.go.
