// Package sharding distributes entities, which are actors with an id, over the nodes of a cluster.
// A program sends messages to an entity by its id. Sharding starts the entity on demand, routes the
// messages, and moves entities when nodes join, leave or crash.
//
// # Usage
//
// Call [Start] on each node, and [Sharding.Ref] to obtain the ref to an entity. The ref works like
// any other ref, and can be sent to other actors. The hash of its id assigns an entity to a shard.
// Each shard is hosted by one node, its home, and entities move shard by shard. A node that lacks
// the role or sets [Config].ProxyOnly sends messages but hosts no shards. [Sharding.State] reports
// which node hosts which shards.
//
// Entities can keep their in-memory state when they move; see package handoff. With
// [Config].Backups, that state is also copied to a second host, and survives a crash.
// docs/guides/backups.md explains the limits and the costs. With [Config].Save, the state is kept in a
// store, and also survives passivation and a stop of all nodes; see [In] and docs/guides/saved.md.
//
// [Region] is exported for Troupe's own package management. It keeps working like every other
// exported name, but no methods will be added to it.
//
// # Remembered entities
//
// [Config].Remember is a store that records which entities are running. These entities start again
// after a crash of their node, or of all nodes, without waiting for a message. Package
// sharding/remember builds such a store on any journal. [Sharding.VerifyRemembered] checks and
// repairs a store that has lost data.
//
// If [Config].Shards or [Config].ShardOf has changed between two runs of the cluster, each remembered
// entity starts only in its new shard.
//
// # Daemon processes
//
// [StartDaemon] keeps a number of workers running, spread over the nodes, with one instance of
// each: for example, one worker for each range of a table. [Daemon.Rescale] changes the number.
//
// # Guarantees
//
// Ownership and failures:
//
//   - At most one instance of an entity runs in the cluster, as long as the downing strategy lets
//     only one side of a partition survive and the nodes on the other side stop within
//     [Config].RemovalMargin. Even if two instances ever run, one has the newer [Entity.Epoch], and
//     a journal that checks epochs lets only that instance write.
//   - An entity's epoch increases with every hand-off, failover and restart of the cluster, and
//     never decreases.
//   - When a host crashes, its shards are reassigned once the host has been declared dead and the
//     removal margin has passed; other shards aren't affected. Messages to shards whose home is
//     known don't need the coordinator.
//   - With [Config].LeaseFailover, the shards of an unresponsive host are reassigned when its lease
//     expires, while the host is still a member. By then its entities no longer begin to handle
//     messages, provided that its clock keeps running during a pause and is within 10 % of the
//     speed of the others. Messages in flight are lost, as in a crash. The coordinator's own host,
//     and a host without the setting, are replaced only after downing.
//   - A node that is declared dead stops its entities immediately.
//   - An entity that fails, is flooded with messages, or never returns from Receive doesn't affect
//     other entities: its messages can't fill the whole buffer, and its shard moves without it.
//
// Message delivery:
//
//   - Messages from one sender to one entity are delivered in order and at most once. No message is
//     lost when shards are handed off or rebalanced, entities are passivated, nodes leave
//     gracefully or the coordinator moves. When a node crashes, the messages in flight to that node
//     are lost. Some moves and failovers can change the order; docs/concepts/delivery.md lists
//     them.
//   - If the connection to a host has broken, or the host has been silent for about a second,
//     messages wait on the sender's node, and reach that host or its successor in order. At least
//     as many can wait as would fit in the connection's buffer, and they don't count towards
//     [Config].BufferMax. They become dead letters if the connection is still stalled when the host
//     answers again. After remote.Config.DeliverBy they are passed to the connection, which decides
//     whether they expire. An ask that times out while it waits on its own node is never sent, and
//     its outcome is "not done".
//   - A read-only ask (see actor.RequestTraits) whose host fails is sent again, ahead of the
//     waiting messages, and so may be handled twice. With troupe.EntityConfig.ResendCommands,
//     commands that have an id are sent again too.
//   - Tell blocks while the connection is full. It also blocks while the buffer is full: for as
//     long as another node is handing off shards, and otherwise until the buffer has made no
//     progress for 3 s.
//   - Every message that can't be delivered becomes a dead letter with a reason. Buffers are
//     bounded by [Config].BufferMax. Unhandled messages that move with their entity count towards
//     the limits for mailboxes instead.
//
// Moves:
//
//   - A rebalance or [Sharding.Move] cancels no work, unless [Config].LingerTimeout is set. A busy
//     entity keeps handling all its messages on its former host. It follows its shard at its first
//     idle moment, when it has no work of actor.Go, no stash and no message to itself. If only a
//     backlog of messages from other senders keeps it busy, it moves with that backlog after
//     [Config].HandOffTimeout. Idle entities wait 0.2 s for the busy entities of their shard before
//     they move. [Config].WholeShards describes the exceptions.
//   - When its host leaves or drains, or it is passivated, an entity has [Config].HandOffTimeout to
//     finish its mailbox, its stash and its work. If the entity fails or runs out of time, the
//     remaining messages are delivered at its next start, even on another node, ahead of later
//     messages. In a move, that includes its messages to itself.
//   - While its host leaves or drains, a busy entity still handles read-only requests (see
//     actor.RequestTraits), and asks from entities on any node that are themselves being handed
//     off. Other messages wait for the next host.
//
// Backups, while the type has two or more hosts, and all its hosts set [Config].Backups:
//
//   - Whatever an entity has answered survives the loss of any one node, and the entity's own panic.
//     The next node may be lost once the failover has finished, and new copies are made.
//   - A new host isn't ready before then. It stops waiting after 30 s without progress, or after 30
//     minutes, and doesn't wait for copies for which no host has room.
//   - A copy is in another failure domain (the role "domain=NAME"), or else at another IP address or host
//     name, if such a host answers and has room.
//   - After greater losses, an entity has all that it has answered, or starts cold. It never
//     continues from an older state. [CopyLost] reports each shard whose copy is known to be lost.
//   - An answer is a message sent with Reply, ReplyError or a Responder, an element of a stream.Emitter,
//     or anything else on its node that completes an ask that the entity has received, unless the entity has
//     forwarded the request to an actor that isn't its descendant.
//   - Tells, forwards, calls and work don't wait for the copy, unless they begin in [WhenSafe], but they
//     cause one at once. Other changes are copied within [Config].BackupEvery and one transfer. With
//     [Config].AnswerBeforeBackup, that applies to all changes, so a crash or a panic can lose answered ones.
//   - Without [Config].Save, an entity that is passivated or stops itself loses its state; [Passivate]
//     describes the exception. The state stays dropped once its removal is copied, and all later answers
//     wait for that. Idle entities are passivated only if [Config].PassivateAfter is set.
//   - An answer whose copy can't be made is replaced by an error with the cause, and the outcome of
//     its request is unknown. That happens if the entity fails first, if its state can't be encoded
//     or exceeds handoff.SizeMax, and while no other host has the memory for the copy.
//   - An entity that can't decode its copy fails to start, and the copy stays.
//   - The fields of a newer release, which the state's type lacks, stay in the copy if their struct is the
//     whole state, has a key, or is unchanged; persistence.NewState defines keys. Other fields are dropped,
//     counted and logged, as are all of them when the state returns to its zero value.
//   - A shard doesn't start while any host is silent, until that host responds or is declared dead.
//
// Saved states, while all hosts of the type set [Config].Save:
//
//   - The state is loaded before the entity starts. If that fails, askers receive the cause, and told
//     messages wait.
//   - Without Backups, answers and [WhenSafe] wait for the store, so whatever an entity has answered
//     survives everything that the store survives. The answers that are given during a save share the
//     next one. Tells leave at once. A change without an answer is noticed within [Config].BackupEvery.
//   - With Backups, answers wait for the copy, or for the store if there is no second host. What was
//     answered survives the loss of any one node, passivation, and a graceful stop of all nodes. Greater
//     losses cost the changes of about 5 s, or those since the store began to fail.
//   - With [Config].AnswerBeforeBackup, answers wait for neither the copy nor the store.
//   - A failed save is repeated for 3 s. Then, or after a conflict, the entity restarts from the store,
//     and the waiting answers become errors whose outcome is unknown. The dropped state is counted and
//     logged. But once an answer has relied on a copy of the state, that state stays until it is saved,
//     and replaces the stored one in a conflict.
//   - Moves and stops wait as long as saves succeed, within the stop budget.
//   - A new state isn't saved while it is zero, apart from empty maps and slices. [Delete] removes a
//     stored state.
//   - A host without Save passes the versions of states on, but can't read the store. A state that has
//     started cold there loses against a stored one, which is counted and logged.
//
// Placement and memory:
//
//   - A new host receives its share of the shards as fast as their entities recover: within
//     seconds, unless recoveries queue up. Rebalancing always terminates. The shares of any two
//     hosts then differ by at most one shard, unless [Config].Placement specifies otherwise. The
//     hosts' totals over all entity types with the same role are roughly equal too; types with
//     LeaseFailover are totalled separately.
//   - With the default strategy, a rebalance moves at most a fortieth of the shards in its first
//     batch, while moved entities are slow to recover, and while a host runs 100,000 or more
//     entities of the type. No shard moves twice in one rebalance.
//   - While moved entities are slow to recover, the next batch of a rebalance waits for up to 30 s.
//     The default strategy moves shards whose entities have background work last, except on a host
//     that runs over 100,000 entities of the type.
//   - A leaving host hands off up to 16 shards at a time, or an eighth of its remaining shards if
//     that is more.
//   - During a rolling update or a rollback, no host keeps much more than 1.5 times its share.
//   - A host that has never been ready receives no shards if another host has been ready, unless
//     its readiness checks inspect its shards.
//   - When three quarters of the memory limit are in use, idle persistent entities are passivated,
//     the least recently used first, unless they have a timer or an ask that they haven't answered
//     yet. No other entity is stopped for lack of memory. If the heap still grows to 93 % of the
//     limit, messages that would start an entity are refused.
//
// # Duties
//
// Every node of the role should start sharding under the same name, with the same number of shards
// and the same [Config].ShardOf. A node that doesn't start sharding, or has a different number of
// shards, hosts nothing and is named in the log. The oldest node of the role must start sharding.
//
// Register message types with the system's codec registry before they are sent to another node.
//
// If an entity must never lose its state, set [Config].Save or use package persistence: backups alone
// survive neither passivation nor a stop of all hosts. An entity that writes to a database itself must
// fence its writes with its epoch. With Backups or Save, PreStart must resume the calls that the state
// records as open.
//
// An entity should handle the messages in its mailbox within [Config].HandOffTimeout. A node stays in
// the cluster as long as one of its entities doesn't return from Receive, even if it is told to leave.
package sharding

// Design
//
// Sharding must keep each entity on one node and its messages in order while shards move. The work
// is divided among internal packages. Package internal/core decides which node hosts each
// shard. Package internal/host routes messages and runs the entities. Package internal/life defines
// the life cycle of one entity, internal/handoff that of a shard's hand-off, and internal/move decides
// when a busy entity follows its shard. Package internal/backup is the protocol of backups,
// internal/copier performs its effects, and internal/patch compares states. Package internal/saving
// decides when a state is loaded and saved, internal/saver calls the store, and internal/outlet holds
// answers back until a copy or a save is made. This package connects them to the cluster, and provides
// the API.
//
// For each entity type, every node has an engine, which holds the long-lived parts, and a region
// actor. The region feeds events to a core.Region, and applies the resulting effects to the host.
// User messages don't pass through the region's mailbox.
//
// The coordinator is a singleton that drives a core.Coordinator. It runs on the oldest host, or
// with leases on the oldest that can write its lease. Messages for it are sent to the region on its
// node, which forwards them. The assignments aren't stored: a new coordinator asks the regions.
//
// In a hand-off, all regions buffer their messages for the shard, and send its host a marker after
// the messages that they have already sent. When all markers have arrived, the host stops the idle
// entities. The shard is then granted to a new host under a new epoch, and the regions send their
// buffered messages there. Busy entities linger on the former host, to which the new host forwards
// their messages, until their first idle moment.
//
// With backups, each host also has a copier actor for the type. It sends the states of each shard to
// one other host, and holds the entities' answers back until that host has confirmed them. Before a
// shard starts, its host asks all hosts for their copies. The coordinator takes no part in this; the
// region only supplies the membership, and delays a leave while its copies are needed
// (region_backups.go).
//
// A daemon is an entity type with one worker per shard. A second singleton, the keeper, decides the
// number of workers. Messages for other zones go through the zoneRouter.
//
// The protocol state is used only during the turn of its actor, and the region's state survives
// restarts of that actor. Other goroutines read snapshots through the atomics in the types
// registration and coordination. Three mutexes guard the rest: zoneRouter.mu the routes to other
// zones, tally.mu the shard totals that a node's coordinators share, and coordination.retiredMu the
// list of regions that have left.
//
// Start reading with start.go, then region_actor.go and region.go.
