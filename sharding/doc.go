// Package sharding distributes entities, which are actors with an id, over the nodes of a cluster.
// A program sends messages to an entity by its id. Sharding starts the entity on demand, routes the
// messages, and moves entities when nodes join, leave or crash.
//
// # Guarantees
//
//   - At most one instance of an entity runs in the cluster, as long as the downing strategy lets
//     only one side of a partition survive and the nodes on the other side stop within
//     [Config].RemovalMargin. Even if two instances ever run, one has the newer [Entity.Epoch], and
//     a journal that checks epochs lets only that instance write.
//   - The epochs of an entity only grow: with every hand-off, failover and restart of the
//     cluster.
//   - Messages from one sender to one entity are delivered in order and at most once. No message is
//     lost when shards are handed off or rebalanced, entities are passivated, nodes leave
//     gracefully or the coordinator moves. When a node crashes, the messages in flight to that node
//     are lost. Some moves and failovers can change the order; docs/concepts/delivery.md lists them.
//   - Messages for a host whose connection has broken, or that has been silent for about a second, wait on the sender's node, and
//     reach that host or its successor in order. They have at least the room of the connection's buffer, outside [Config].BufferMax.
//     They become dead letters if the connection is still stalled when the host answers, and are left to the connection after
//     remote.Config.DeliverBy.
//     An ask that times out while it waits on its own node is never sent, and is "not done".
//   - A read-only ask (see actor.RequestTraits) whose host fails is sent again, ahead of the waiting messages, and so may be
//     handled twice. So is a command with an id, with troupe.EntityConfig.ResendCommands.
//   - A rebalance or [Sharding.Move] cancels no work, unless [Config].LingerTimeout is set. A busy entity serves all messages on
//     its former host, and follows its shard at its first rest: without work of actor.Go, a stash or a message to itself. A
//     backlog from outside follows after [Config].HandOffTimeout. An idle entity waits 0.2 s for a busy neighbour.
//     [Config].WholeShards describes the exceptions, which also apply while a host runs a release before 0.5.
//   - When its host leaves or drains, or it is passivated, an entity has [Config].HandOffTimeout for its mailbox, its stash and its
//     work. If the entity fails or runs out of time, the remaining messages wait for its next start, also on another node, ahead of
//     later messages. In a move, those include its messages to itself.
//   - During a leave or a drain, a busy entity still serves the asks of the entities that hand off, on any node, and requests that
//     are read-only; see actor.RequestTraits. Other messages wait for the next host.
//   - Tell waits for a full connection, and for a full buffer while another node hands off or until nothing has moved for 3 s.
//   - Every message that can't be delivered becomes a dead letter with a reason. Buffers
//     are bounded by [Config].BufferMax, except that a backlog that moves counts as a mailbox does.
//   - When a host crashes, its shards get new homes once the host has been declared dead and the
//     removal margin has passed; other shards aren't affected. Messages to known homes need no
//     coordinator.
//   - With [Config].LeaseFailover, the shards of a silent host get new homes when its lease has run out, while the host is still
//     a member. The host has stopped beginning messages by then, if its clock runs during a pause and within 10 % of the others'
//     speed. A lost lease counts as a crash for the messages in flight. The coordinator's own host, and a host without the
//     setting, are replaced only after downing.
//   - A node that is declared dead stops its entities immediately.
//   - A new host gets its share of the shards as fast as their entities recover: within seconds, unless recoveries
//     queue up. Rebalancing always terminates; the shares of any two hosts then differ by at most one shard, unless
//     [Config].Placement says otherwise. The sums over all types with one role are about even too; the types with LeaseFailover
//     have sums of their own.
//   - During a rolling update or a rollback, no host keeps much more than 1.5 times its share.
//   - A host that has never been ready gets no shards while another host has been ready, unless its readiness
//     checks look at its shards.
//   - When three quarters of the memory limit are in use, idle persistent entities are passivated, the least recently used
//     first, unless they have a timer or owe the answer of an open ask.
//     No other entity is stopped for lack of memory. If the heap still grows to 93 %, messages that
//     would start an entity are refused.
//   - An entity that fails, is flooded with messages, or never returns from Receive doesn't affect
//     other entities: its messages leave room in the buffers, and its shard moves without it.
//
// # Duties
//
// Every node of the role should start sharding under the same name, with the same number of shards
// and the same [Config].ShardOf. A node that doesn't start sharding, or has another number of
// shards, hosts nothing and is named in the log. The oldest node of the role must start sharding.
//
// Register message types with the system's codec registry before they travel to another
// node.
//
// Persist what an entity must not lose, together with its epoch: entities move, are passivated when
// idle, and start again with the next message. An entity should handle the messages in its mailbox
// within [Config].HandOffTimeout. A node stays in the cluster as long as one of its entities
// doesn't return from Receive, even if it is told to leave.
//
// # Remembered entities
//
// [Config].Remember is a store that records which entities are running. These entities start again
// after a crash of their node, or of all nodes, without waiting for a message. Package
// sharding/remember builds such a store on any journal. [Sharding.VerifyRemembered] checks and
// repairs a store that has lost data.
//
// # Daemon processes
//
// [StartDaemon] runs a number of workers, spread over the nodes, each exactly once: for instance
// one worker for each range of a table. [Daemon.Rescale] changes the number.
//
// # Tour
//
// [Start] returns a [Sharding], and [Sharding.Ref] the ref to an entity. The ref works like any
// other ref, and can be sent to other actors. The hash of its id assigns an entity to a shard, and
// every shard has a node as its home; shards are the unit that moves. A node that lacks the role or
// sets [Config].ProxyOnly sends messages but hosts nothing. [Sharding.State] says which node hosts
// what.
//
// Entities can take their in-memory state along when they move; see package handoff.
//
// Each node has a region. The oldest host that can write its lease, if it needs one, also runs
// the coordinator, a singleton that decides which
// region hosts a shard. The assignments aren't stored: a new coordinator asks the regions. A
// hand-off has these steps: all regions hold back messages for the shard, and send a marker after
// the messages that they have already sent; when all markers have arrived, the owner lets the
// idle entities stop; the shard gets its new home under a new
// epoch; and the regions send the held-back messages to the new home. Busy entities linger on the former host, to which
// the new home forwards their messages. Each follows when it is at rest.
//
// [Region] is exported for Troupe's own package management. It keeps working like every other
// exported name, but gets no further methods.
package sharding

// Reading order: entity, remember, config, events; node, scale, workers, wire, coordination, registration,
// lease, shardlease; placement, tally, coordinator; zonerouter, region, region_lease, region_transit, region_hold, region_remnant,
// region_report, region_actor; engine, health, leave,
// registry, state, operator, sharding, declaration, start; byid, zone, regions, keeper, daemon. Package internal/core has the
// protocol as values, internal/move the move of one entity, and internal/host routes messages and runs the entities.
