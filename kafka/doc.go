// Package kafka connects Troupe to Apache Kafka, using the client library franz-go.
//
// # Consuming
//
// [Consume] passes the records of topics to sharded entities, with the guarantees of package feed.
// Records with the same key are delivered in order. An offset is committed only after the entities
// have confirmed the records before it. Each record takes effect exactly once on an event-sourced
// entity. A program that doesn't use package troupe passes a [Source] to feed.Start.
//
// A consumer group's first commit records the starting offset of every partition, for whichever
// member of the group reads that partition later. If a partition's starting offset isn't recorded,
// and the configured start would skip records, the feed stops that partition until you choose an
// offset; see [SourceConfig].StartOffsets. If the group's offsets have expired, and it would now
// start beyond the records that the feed has read, the partition stops until an operator resumes it.
//
// # Publishing
//
// [Publish] starts a projection that writes the events of entities to a topic.
//
//   - Every event is published at least once, and progress is stored only after all in-sync
//     replicas have acknowledged the event.
//   - Apart from duplicates, an entity's events appear in sequence order. All copies of an event
//     have the same [HeaderEventID], and consumers must deduplicate by that header.
//   - An outage never skips an event or stops the projection. If an event can't be encoded or the
//     brokers refuse it, the error identifies the event. Depending on the configuration, the event
//     is then retried, becomes a dead letter, or stops the projection.
package kafka

// # Design of the source
//
// Package feed does the delivery to entities and decides what may be committed. Source adapts a
// Kafka consumer group to it. Each call of Source.Run is a session with its own franz-go client.
// The session polls on one goroutine, and forwards the client's rebalance callbacks to the feed.
// Rebalances are blocked while the result of a poll is being delivered, so records never cross from
// one assignment into the next.
//
// Most of the remaining code decides where to start reading a partition that has no committed
// offset. Kafka's clients evaluate a rule such as "start at the end" whenever such a partition is
// assigned, so a rebalance or a restart before the first commit would skip records. The source
// therefore evaluates the rule once, when the group first reads a topic. The result is the group's
// origin: the topic's id, its number of partitions, and their starting offsets. Members pass the
// origin to each other in the metadata of their commits, and the lowest offset wins if they
// disagree. A partition that was added later is read from its first record. If the start can't be
// determined, the partition stays stopped (see undecided), because a guess could lose records.
//
// An origin is immutable, and originCache.mu guards only the reference to the current one.
// session.mu guards the session's error state.
//
// # Design of the publisher
//
// The publisher must never write an event to a partition after an earlier event of the same batch
// has failed there, because the retry would then break the order. Each concurrent call therefore
// borrows its own producer from a pool, which Publisher.mu guards. The comment on producer explains
// how it prevents such gaps.
//
// Start reading with source_session.go, then source_start.go. For publishing, read publish.go.
