// Package replicated keeps an event-sourced entity in several places at once, such as one
// replica in each data centre. Every replica takes commands at any time, even while it can't
// reach the others, and stores its events in its own journal.
//
// # Guarantees
//
//   - Every event that a replica has stored reaches all others, each once, as soon as they
//     can exchange messages, directly or through further replicas. Messages may be lost or
//     repeated, and replicas may crash.
//   - A replica sees an event only after all events that its originator had seen: no effect
//     comes before its cause.
//   - Evolve is told where an event comes from, and whether the replica has seen events that
//     the originator hadn't. [Origin.After] puts all events into one order that is the same
//     everywhere and needs no clocks.
//   - A recovery applies the events in the order in which the replica first saw them.
//   - A replica whose journal was lost or restored gets its events back from the others. If it
//     stores a new event before that, it has diverged: as soon as it hears from the others, it logs
//     an error and refuses further events with [ErrDiverged]. [Config.CatchUpFirst] prevents this.
//   - Replicas that have the same events exchange no messages, so idle ones are passivated.
//
// # Duties
//
//   - Replicas see concurrent events in different orders, and Evolve must lead to the same
//     state for all of them. Counters that add, sets that only grow, and "the last change
//     wins" by [Origin.After] do so. Refusals in Decide can't prevent conflicts: two replicas
//     may each sell the last seat. Let Evolve decide who keeps it.
//   - Give each replica of an entity a name that never changes, and its own persistence id.
//   - Register the messages with [Register], and the types of commands and events. Events
//     must be structs: simple types such as int don't keep their type.
//   - Don't delete events. Set [Config.CatchUpFirst] when you restore a journal.
//   - Replicas exchange events only while they run. Those that were passivated during a
//     partition catch up when one of them starts again.
//   - Stored events can't be adapted (persistence.Adapters). Add fields, or handle old types
//     in Evolve.
//
// # Tour
//
// [New] makes a replica of a [Behaviour]. Replicas exchange messages of type [Message], which
// are commands of the entity like any other. A replica sends new events to the others at
// once. Then replicas compare what they have, every [Config.PullEvery], until it is the same.
// Those that have missed events ask for them.
//
// Read replica.go, config.go, exchange.go, page.go; log.go has the protocol as pure functions.
package replicated
