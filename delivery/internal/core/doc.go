// Package core is the protocol core of reliable delivery: two state machines, [Producer] and
// [Consumer], without a clock, a lock or a network. Package delivery performs the actions that they
// return.
//
// A consumer joins a producer, and they agree on a [Stream], in which messages are numbered from 1.
// The consumer buffers messages that arrive out of order, delivers them one at a time in order, and
// allows the producer to send a window of messages beyond the last confirmed one. The producer
// keeps messages until they are confirmed. If a consumer stops, the producer reassigns its
// unconfirmed messages. With work pulling, it first postpones a message at which several consumers
// have stopped (retry.go), and withholds messages from a worker that seems to fail at all of them
// (probation.go).
//
// Only the consumer initiates retransmissions: when it notices a gap, and at a tick after silence.
// So the producer needs no retransmission timers, and an idle pair exchanges one small message per
// tick.
//
// A stream lasts until the producer restarts or the consumer stops. The next stream has a different
// id, so a message of an earlier stream is ignored, however late it arrives.
//
// A producer for entities keeps a separate queue, called a flow, for each entity. It invites the
// entity until the entity joins, and dismisses it when there has been nothing to send for a while.
//
// A durable producer sends a message only after storing it. [Backlog] is the stored state.
package core

// # Design
//
// A message has two numbers. Item.ID is assigned once by the producer, and survives redelivery. The
// sequence number is the message's position in one stream; confirmations, which are cumulative, and
// windows refer to it. In the producer, each unconfirmed message is in exactly one place: the queue
// of its flow, the items of one stream, or the set of postponed messages. The caller must
// serialise all calls.
//
// Start reading with message.go, then producer.go and consumer.go.
