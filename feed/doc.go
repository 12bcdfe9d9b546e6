// Package feed delivers the records of a message broker to sharded entities. Each node is a member
// of a consumer group, and reads the partitions that the broker assigns to it.
//
// Call [Start] on each node with a [Config] that names a [Source] and a function that decodes
// records into messages. Module kafka provides the Source for Kafka. To support another broker,
// implement Source and run the conformance tests in package feedtest, which also provides an
// in-memory broker.
//
// # Guarantees
//
//   - An entity receives its records from a partition in order, and receives the next record only
//     after it has confirmed the previous one. Entities don't wait for each other.
//   - A record is committed only when it and all earlier records of its partition are confirmed,
//     skipped, or stored as dead letters.
//   - A record takes effect exactly once on an event-sourced entity or a durable state, despite
//     crashes, rebalances, hand-offs and deletions, and even if a former member of the group still
//     delivers it. To achieve this, the entity stores the record's position together with the
//     resulting events. If a record causes no events, its position is still stored before it is
//     confirmed, which costs a write.
//   - For the entities of troupe.EventSourced and troupe.DurableState, the feed also stores each
//     partition's topic id and progress in their journal. A topic that gains an id therefore keeps
//     its positions. If the consumer group has lost its offset and would pass over records, the
//     partition stops until [Feed.Resume].
//   - All other entities receive a record at least once. That includes replicated entities, and
//     entities to which the record is forwarded. While an entity stays in memory on one node, it
//     doesn't receive a record again that it has confirmed.
//   - A rejected record (see [Rejection]) is either stored as a dead letter, at least once, or
//     stops its partition. A temporary failure is retried with a backoff, and never causes a
//     rejection.
//   - The records and bytes that are buffered for a partition are bounded. A slow or stopped
//     partition is paused, while the other partitions continue. Records are sent to their entities
//     as they are decoded, and stopping interrupts the decoding.
//   - Broker outages, stopped partitions and lag are reported as health conditions of the node.
//   - A record that crashes two hosts in a row is retried with a growing delay, and the log names
//     it; see CrashLoopDelay in cluster.Config.
//
// # Duties
//
//   - An entity must confirm each record with any reply, or refuse it with an actor.Failure. A
//     persistent entity confirms automatically once the command's effect has been performed. An
//     entity must not wait for a later record before it confirms.
//   - Register the message types, because the messages are sent to the entities' nodes.
//   - Keep [Config].Name and [Config].EntityID the same across releases.
package feed

// Design
//
// A broker stores one offset for each partition, but a partition holds the records of many
// entities, which should work in parallel. The feed therefore lets records finish out of order, and
// commits only the prefix in which every record is finished.
//
// The type member is the Sink that the source calls. It spawns one actor, partition, for each
// assigned partition, and commits their progress periodically. The actor decodes records and puts
// them into its window, a state machine without I/O that sorts them into one queue (a "lane") for
// each entity. Each lane sends one batch at a time. On the entity's node, package
// internal/durablemessages/relay passes the batch to the entity record by record.
//
// An entity detects duplicates by the highest position that it has confirmed, so it must never
// receive a record ahead of an earlier one. If a record can't be decoded, its entity is unknown,
// and all later records wait until it is stored as a dead letter or skipped.
//
// Before the first record enters the window, the actor loads the partition's history from the
// entities' journal, compares it with what the source reports, and saves the result (intake.go). The
// rules of that comparison are pure functions (history.go). Afterwards the member saves the progress
// in the history once a minute, and when it gives the partition up.
//
// Only the partition's actor uses the window. The actor, the source and the committing goroutine
// share a buffer, whose mutex guards the fill level, the progress to commit, the history and the
// actor's inbox. Source.SetPaused is called with that mutex held. member.mu guards the set of assigned partitions.
// Commits run one at a time: each waits for the latch of the previous one.
//
// Start reading with source.go, then window.go and partition.go.
