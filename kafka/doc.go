// Package kafka connects Troupe to Apache Kafka, with the client franz-go.
//
// # Consuming
//
// [Consume] passes the records of topics to sharded entities, with the guarantees of package feed: in order per
// key, committed only after the entities have confirmed, and with exactly one effect on event-sourced
// entities. A program that doesn't use package troupe passes a [Source] to feed.Start.
//
// A group's first commit fixes where each partition starts, whichever member reads the partition later. If a group
// has no record of a partition's start, and the choice matters, the partition stops; see [SourceConfig].StartOffsets.
//
// # Publishing
//
// [Publish] starts a projection that writes the events of entities to a topic.
//
//   - Every event is published at least once, and progress is stored only after all in-sync replicas
//     have acknowledged the event.
//   - The first copies of an entity's events are in sequence order. All copies of an event have the
//     same [HeaderEventID], and consumers must deduplicate by that header.
//   - An outage never skips an event or stops the projection. An event that can't be encoded or is
//     refused is named, and is retried, becomes a dead letter or stops the projection, as configured.
package kafka

// Read source_config.go, source.go, source_session.go, source_origin.go, source_log.go, source_commit.go, source_start.go,
// source_undecided.go, source_deadletter.go, shards.go; publish.go, publish_config.go,
// publish_record.go, publish_producer.go; names.go, options.go, certificate.go.
