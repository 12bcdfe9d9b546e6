// Package delivery provides reliable, at-least-once delivery between actors, with flow control. A
// producer keeps each message until a consumer has confirmed it, and resends messages that the
// network has lost. A producer sends only as many messages as its consumers have room for.
//
// # Guarantees
//
//   - While the producer and a consumer live, the consumer gets each message once and in order,
//     even if connections break.
//   - If a consumer ends or its node is gone, another consumer gets the unconfirmed messages. A
//     message is therefore delivered twice if its consumer ended between handling and confirming
//     it.
//   - With [ProducerConfig].WorkPulling all consumers share the messages. The order is then kept
//     only until a consumer ends and other consumers take over its messages.
//   - Each entity gets the messages of an [EntityProducer] in order, even if its shard has moved,
//     its node has crashed, or it was passivated. A slow or failing entity doesn't delay other
//     entities.
//   - A [Durable] producer stores its messages until they are confirmed. After a crash, its
//     successor sends those messages with their original numbers, so that a consumer can
//     deduplicate them. New messages get higher numbers, even if the store was lost or restored.
//   - A goroutine or an actor that sends faster than the consumers work has to wait, or gets
//     [ErrNoDemand]. No buffer grows.
//   - Producers and consumers match by the registered name of the message type, so a release may
//     rename or move the Go type.
//   - A [Delivery] carries the trace and the metadata of the context with which it was sent. They aren't stored, so the
//     successor of a durable producer sends without them. Only messages with the same trace and metadata cross the network together.
//   - A stopping system waits for accepted messages while they are being confirmed or stored.
//   - When a producer that isn't durable ends before all messages are confirmed, the remaining
//     messages become dead letters. Senders that wait for a confirmation get an error.
//   - In a cluster, a message that crashes two hosts in a row is retried with a growing delay, and the
//     log names it; see CrashLoopDelay in cluster.Config.
//
// # Duties
//
//   - Register the types of the messages with the system's registry if they go to other nodes or
//     are stored. A message that can't be encoded is skipped, with an error in the log. A message
//     that can't be decoded ends the consumer.
//   - Call [Consume] in PreStart, or give entities [AcceptAs] or [Accept], and confirm every [Delivery].
//   - Make the handling of a message idempotent. An event-sourced actor only needs RememberCommands
//     in its persistence.Config. Other actors store the Source and ID of the last delivery together
//     with its effect, or use their own idempotency key.
//   - Keep the clocks of durable producers accurate, because their message numbers begin above
//     their start time.
//   - Call [Producer.Close] before the system stops, if everything should be confirmed.
//
// # Limits
//
// A consumer's node that accepts messages slowly also delays what the producer sends to other
// consumers. Large messages aren't split by this package, but by remoting, up to 64 MiB. A durable
// producer takes messages of up to 512 KiB.
//
// # Tour
//
// [NewProducer] starts a [Producer] for one consumer or many, and [NewEntityProducer] starts a
// producer for the entities of package sharding. An actor calls [Consume] to get messages.
//
// The protocol is in internal/core, as values. A controller has the producer's state, which
// senders change under its lock; an actor exchanges the messages. Entities can't know who
// wants to send to them, so the producer invites them.
package delivery

// Read config.go, producer.go, entities.go, controller.go, memory.go, resend.go, replay.go, controller_actor.go, queue.go, numbers.go,
// shutdown.go, stall.go, types.go, consumer.go.
