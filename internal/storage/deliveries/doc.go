// Package deliveries holds what the packages delivery and persistence both need to know about a reliable
// delivery: its id, and which entities have handled the very value that a command carries.
//
// An id alone can't distinguish a redelivery from a program's second step, such as a command that settles
// a payment and carries the same delivery.Delivery in order to confirm it. So each time a consumer hands a
// message to its actor, it creates an [Attempt]. All copies of that Delivery share the attempt, and a
// redelivery has a new one. An entity uses a [Finder] to obtain the attempt from a command, and notes its
// [Progress] there. The attempt lives in memory as long as a copy of the Delivery does, so the notes survive
// the entity's restart or passivation, and need no clean-up.
package deliveries
