// Package replicated provides replicated event sourcing: an entity has several active replicas, for
// example one in each data centre. Every replica accepts commands at any time, even during a
// partition, and stores its events in its own journal.
//
// # Guarantees
//
//   - Every event that a replica has stored reaches every other replica exactly once, as soon as
//     the replicas can exchange messages, directly or through further replicas. Messages may be
//     lost or duplicated, and replicas may crash. A sharded replica that no longer runs is started
//     again for that purpose.
//   - A replica stores and forwards an event in its original encoding, including fields that its
//     release lacks.
//   - A command is refused with codec.ErrTooLarge if its event would not fit into a [Message]. An
//     event may have 4 KiB less than the codec.MaxSize of the command that carries the Message.
//   - Delivery is causal: a replica sees an event only after all events that the event's originator
//     had seen.
//   - Evolve is told where an event comes from, and whether the replica has seen events that the
//     originator hadn't. [Origin.After] puts all events into a total order that is the same
//     everywhere and needs no clocks.
//   - A recovery applies the events in the order in which the replica first saw them.
//   - A replica whose journal was lost or restored gets its events back from the other replicas.
//     Before its first event, a replica waits up to 2 s for those that it can reach. If it stores a
//     new event without having found out about the loss, it has diverged: as soon as it hears from
//     another replica, it logs an error and refuses further events with [ErrDiverged].
//     [Config.CatchUpFirst] prevents divergence.
//   - A replica that is stopped, for example by a PoisonPill, in a hand-off or with its parent, first
//     handles the commands that wait for those 2 s. It may therefore also handle commands that arrive
//     after the request to stop. Only a sharded entity, a singleton or one of their descendants can be
//     stopped without that wait.
//   - Idle replicas are passivated, even while another zone lacks their events. A replica that
//     receives commands asks the others for events every 30 s.
//
// # Duties
//
//   - Replicas see concurrent events in different orders, and Evolve must lead to the same state in
//     every order. Counters, grow-only sets, and last-writer-wins by [Origin.After] have this
//     property. Refusals in Decide can't prevent conflicts: two replicas may each sell the last
//     seat. Let Evolve decide who keeps the seat.
//   - Give each replica of an entity a name that never changes, and its own persistence id.
//   - Register the messages with [Register], and the types of commands and events. Events
//     must be structs: simple types such as int don't keep their type.
//   - Don't delete events. Set [Config.CatchUpFirst] when you restore a journal.
//   - Keep a replica running unless it is a sharded entity. In a shard, return the result of [New]
//     from the factory as it is, also for the placeholder id that sharding.Config.New describes.
//   - Stored events can't be adapted (persistence.Adapters). Add fields, or handle old types
//     in Evolve.
//
// # Tour
//
// [New] makes a replica of a [Behaviour]. Replicas exchange messages of type [Message], which are
// commands of the entity like any other. A replica sends new events to the other replicas
// immediately. The replicas then compare their events every [Config.PullEvery] until they agree,
// and a replica that has missed events requests them.
package replicated

// # Design
//
// A replica is an ordinary event-sourced actor, whose behaviour (the type replica) wraps the
// user's. It stores local and remote events alike as Entry values with a version vector. The Log is
// the replica's persistent replication state, and its methods implement the protocol without I/O.
// An entry is stored only after all events that its version counts, which gives causal delivery and
// filters out duplicates.
//
// New events are pushed once, on a best-effort basis. Pulls repair any loss: a replica sends its
// version vector, and the other replica answers with a page of its journal. Knowledge about peers
// is kept only in memory. A replica has no locks, because all its state changes happen on the
// actor's turns.
//
// A sharded replica may stop before its events have arrived, so it lists itself in a backlog in the
// journal before it stores them (confirm.go, backlog.go). On every host, a sweeper starts the listed
// entities while the other zone is reachable, and deletes the records of those that confirm the
// delivery (sweep.go). Remembered entities would instead keep all these replicas in memory during
// an outage, and like a projection they would need a store that the program has to configure.
//
// Each start of a replica has a unique writer id, which its entries record. If two events have the
// same origin and number but different writer ids, their origin has lost part of its journal and
// has diverged.
//
// Start reading with replica.go, then log.go and exchange.go.
