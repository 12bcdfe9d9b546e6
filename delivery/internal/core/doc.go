// Package core is the protocol of reliable delivery as values, one for each end. They have
// no clock, no lock and no network; package delivery carries out their output.
//
// A consumer joins a producer, and they agree on a [Stream], in which messages are numbered
// from 1. The consumer holds what arrives early, passes messages on one by one in order,
// and grants the producer a window beyond the last one that was confirmed. The producer
// keeps messages until they are confirmed, and takes those of a consumer that has ended
// back for the next one.
//
// Only the consumer repairs losses: when it notices a gap, and on a tick after silence. So
// the producer needs no timers for it, and an idle pair exchanges one small message per tick.
//
// A stream ends when the producer restarts or the consumer is gone. The next one has another
// identity, so a message of an earlier stream is ignored, however late it arrives.
//
// A producer for entities has a flow for each of them. It invites an entity until it joins,
// and dismisses it when there has been nothing to send for a while.
//
// A [Backlog] is what a durable producer has stored. Its messages go out only after they were
// stored.
package core

// Read message.go, producer.go, flow.go, backlog.go, consumer.go.
