// Package delivery provides reliable, at-least-once delivery between actors, with flow control. A
// producer keeps each message until a consumer has confirmed it, and resends messages that the
// network has lost. A producer accepts only as many messages as its consumers have capacity for;
// this number is the demand.
//
// # Usage
//
// [NewProducer] starts a [Producer] for one consumer or many. An actor calls [Consume] to receive
// its messages, each wrapped in a [Delivery] that the actor must confirm. [NewEntityProducer]
// starts a producer for the entities of package sharding, which receive its messages through
// [Accept] or [AcceptAs].
//
// # Guarantees
//
//   - While the producer and a consumer are running, the consumer receives each message once and in
//     order, even if connections break.
//   - If a consumer stops or its node is gone, another consumer receives the unconfirmed messages.
//     A message is therefore delivered twice if its consumer stopped between handling and
//     confirming it. A consumer reports its confirmations within about 5 ms, so a crash also repeats
//     the messages that were confirmed in that time.
//   - If the node of a consumer or of a durable producer stops gracefully, only the messages that are
//     being handled are repeated. A durable producer that stops with its parent also repeats those that
//     were confirmed during its last write.
//   - With [ProducerConfig].WorkPulling all consumers share the messages. The order is then kept
//     only until a consumer stops and other consumers take over its messages. A message at which
//     consumers stop repeatedly waits for 100 ms to 30 s between its attempts, while the other
//     messages continue. It is never given up.
//   - Each entity receives the messages of an [EntityProducer] in order, even if its shard has
//     moved, its node has crashed, or it was passivated. A slow or failing entity doesn't delay
//     other entities.
//   - A [Durable] producer stores its messages until they are confirmed. After a crash, its
//     successor sends those messages with their original IDs, so that a consumer can deduplicate
//     them. New messages have higher IDs, even if the store was lost or restored from a backup.
//   - A goroutine or an actor that sends faster than the consumers work has to wait, or receives
//     [ErrNoDemand]. All buffers are bounded.
//   - Producers and consumers match by the wire name of the message type, so a release may rename
//     or move the Go type.
//   - A [Delivery] carries the trace and the metadata of the context with which the message was
//     sent. These aren't stored, so they are missing when the successor of a durable producer
//     resends the message. Messages are batched on the network only if they have the same trace and
//     metadata.
//   - A message that is too large or can't be encoded is refused with an error if it may go to
//     another node. Local consumers can receive any message. If a remote consumer takes over such a
//     message from a local one, the message becomes a dead letter, and Flush and Close report it.
//   - A stopping system waits for accepted messages to be confirmed or stored while there is progress:
//     for up to 10 s, or half of its stop budget. If messages remain, [actor.System.Stop] returns an
//     error that counts them.
//   - If a producer that isn't durable stops before all messages are confirmed, the remaining
//     messages become dead letters. Senders that wait for a confirmation receive an error.
//   - In a cluster, a message that crashes two hosts in a row is retried with a growing delay, and
//     the log names it; see CrashLoopDelay in cluster.Config.
//
// # Duties
//
//   - Register the types of the messages with the system's registry if they are sent to other nodes
//     or stored. A message that can't be decoded stops the consumer.
//   - Call [Consume] in PreStart, or configure entities with [AcceptAs] or [Accept], and confirm
//     every [Delivery].
//   - Make the handling of a message idempotent. An event-sourced actor or a durable state only needs
//     RememberCommands in its persistence.Config, whether or not the producer is durable. That setting
//     declares that storing a command completes its delivery, so a side effect that has failed isn't
//     repeated. Other actors store the Source and ID of a durable producer's last delivery together
//     with its effect, or use their own idempotency key.
//   - Keep the clocks of durable producers accurate, because their first message ID is derived from
//     their start time.
//   - Call [Producer.Close] before the system stops, if all messages should be confirmed.
//
// # Limits
//
// If the node of one consumer accepts messages slowly, it also delays the producer's messages to
// other consumers. A message for another node may have the codec.MaxSize of its type, which is 1 MiB
// by default, and at most 1 KiB less than 64 MiB or remote.Config.LargeMax. A durable producer accepts
// messages of up to 512 KiB.
//
// # Message numbers after a restore
//
// A durable producer numbers new messages upward from its start time (microseconds since 2000), or
// from its last stored number if that is higher, so that they don't look like duplicates. After a
// store is lost or restored, only the clock keeps the new numbers above the old ones. If the
// previous producer started at time t and sent n messages, the new producer's clock must be past t
// + n µs.
package delivery

// # Design
//
// Ordinary messages are lost when a connection breaks or an actor stops. Package internal/core
// solves that with sequence numbers, confirmations and a window, in two state machines without I/O.
// This package connects them to actors, timers and storage.
//
// Producer and EntityProducer are typed wrappers of a controller, which owns the sending state
// machine. Senders add messages directly, under controller.mu, and wake the controllerActor. Only
// that actor sends to consumers, which keeps the messages in order. It sends after releasing the
// lock, because sending may block. Senders encode their own messages; see encoding.go. Those
// that find no demand wait in one line for each entity; see senders.go.
//
// A durable producer also has a queue, which writes new messages and confirmations to an
// event-sourced child actor, one batch at a time. A message is passed to a consumer only after it
// has been stored.
//
// A consumer is a child of the user's actor, and owns the receiving state machine under
// consumer.mu. It has at most one unconfirmed Delivery at a time. Delivery.Confirm takes the lock
// and delivers the next message itself, without a detour through the consumer's mailbox. An entity
// can't know which producers have messages for it, so the producer sends it an invitation, and the
// interceptor that Accept installs then spawns a consumer.
//
// Three parts serve a whole actor system: reporter.go sends the consumers' batched confirmations,
// drain.go waits for the producers' messages during a stop, and shutdown.go has the other shutdown
// tasks of producers.
//
// The package doesn't split large messages, because remoting already does. Its windows, consumers
// and durable queues would otherwise all have to handle partial messages.
//
// Start reading with controller.go, then controller_actor.go and consumer.go.
