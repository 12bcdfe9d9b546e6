// Package feed passes the records of a message broker to sharded entities. Each node is a member of a
// consumer group, and reads the partitions that the broker assigns to it. Module kafka has the [Source] for
// Kafka.
//
// # Guarantees
//
//   - An entity gets the records of a partition in order, and the next record only after it has confirmed the
//     previous one. Entities don't wait for each other.
//   - A record is committed only when it and all earlier records of its partition are confirmed, skipped, or
//     stored as dead letters.
//   - A record has exactly one effect on an event-sourced entity or a durable state, through crashes, rebalances,
//     hand-offs and deletions, and even if a former member still delivers it. The entity stores the record's position with
//     the record's events. A record without events is confirmed only after its position is stored, which costs a write.
//   - Any other entity gets a record at least once, and so does a replicated entity, or an entity to which the
//     record is forwarded. While an entity stays in memory on one node, it isn't sent records
//     that it has confirmed.
//   - A rejected record ([Rejection]) is stored as a dead letter, at least once, or stops its partition. A
//     temporary failure is retried with a backoff, and never rejects a record.
//   - A partition holds a bounded number of records and bytes. A slow or stopped partition is paused, and the
//     other partitions continue. Records go to their entities as they are decoded, and a stop ends the decoding.
//   - Outages of the broker, stopped partitions and lag are health conditions of the node.
//   - A record that crashes two hosts in a row is retried with a growing delay, and the
//     log names it; see CrashLoopDelay in cluster.Config.
//
// # Duties
//
//   - An entity confirms a record with any reply, and refuses it with an actor.Failure. A persistent entity
//     confirms by itself once the effect is carried out. An entity must not wait for a later record before it
//     confirms.
//   - Register the types of the messages, because they travel to the entities' nodes.
//   - Keep [Config].Name and [Config].EntityID the same across releases.
//
// # Tour
//
// [Start] returns a [Feed]. To add a broker, implement [Source], and run the conformance kit of package
// feedtest, which also has a broker in memory.
//
// Each assigned partition has an actor. It decodes the records, sorts them into a lane for each entity, and
// sends each lane's records in batches. On the entity's node, package internal/local/relay passes a batch to the entity
// record by record.
package feed

// Reading order: source.go, config.go, ring.go, window.go, buffer.go, time.go, partition.go, condition.go, operate.go, member.go,
// colocate.go, feed.go.
