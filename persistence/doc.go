// Package persistence provides event sourcing and durable state for actors. An event-sourced actor
// stores its changes as events in a journal, and recovers its state by replaying them. A program
// implements a [Behaviour] and spawns it with [New].
//
// # Guarantees
//
//   - Replies, and functions given to [Effect.Then], come after the events of their command
//     are stored. Every later recovery finds these events, in order and unchanged.
//   - A recovery restores the state, if Evolve is pure. Commands are handled one at a time
//     and in order; they wait during recoveries and writes.
//   - After a write that failed or is in doubt, an actor ends and recovers from the journal,
//     whatever its supervisor decides.
//   - An event that couldn't be decoded again is never stored, and Evolve sees a new event exactly
//     as a recovery will see it. A command whose events can't be stored fails without affecting
//     other commands.
//   - A store that doesn't answer, or ignores its context, blocks an actor for no longer
//     than the timeouts in [Config].
//   - The events of a persistence id are numbered without gaps. If two writers use the same number,
//     one of the writers is refused. A new owner claims the id under a newer epoch before it reads;
//     from then on the former owner can't write, even if it doesn't know yet that it was replaced.
//     The former owner stops when it learns of the replacement.
//   - With [Config].RememberCommands, commands are deduplicated: a duplicate of a recent command
//     has no second effect, even after a crash or on another node. The duplicate's sender gets the
//     stored reply, or else [ErrRepeated]; a durable state stores only its last reply.
//   - A record of a feed (package feed) has one effect, however often it is delivered: its position is
//     stored with its events.
//   - A reminder that an effect sets or cancels ([Effect.Remind]) changes if and only if the
//     effect's events are stored.
//   - A durable message ([Effect.Send]) exists if and only if the effect's events are stored. Its receiver stores exactly one
//     decision about it, and gets the messages of one sender in order. No deletion loses a message, unless the actor runs on release 0.5.
//   - Snapshots are only an optimization. A damaged or unreadable snapshot is skipped, and events
//     are deleted only when a stored snapshot contains them.
//   - A release destroys no stored field that its types lack. A durable state keeps such a field with the struct
//     that had it, until that struct is removed or replaced. Fields with the tag `troupe:"key"` identify the struct, or
//     else its key in a map does. If the struct has neither, and it is unclear what a command does to the struct, the
//     command fails with [ErrUnavailable]. A snapshot that lacks the effect of such fields is skipped by a release
//     that has them, and replaces no events.
//   - Unknown fields in data from before Troupe 0.5 fail no command and keep no event from being deleted. A release
//     that has such a field replays the events that remain.
//   - A redelivered record or command doesn't bring back what [Effects.Delete] has erased.
//     This holds for confirmed and refused records, unless the actor or its store fails just after
//     the answer, and with [Config].RememberCommands for commands that led to events and for the
//     messages of a durable producer (package delivery).
//   - An erasure that was interrupted or postponed is completed by the actor's next recovery at the latest.
//
// # Duties
//
//   - Give each persistence id one owner at a time. In a cluster, sharding and singletons ensure a
//     single owner; pass their epoch in [Config]. A program of one process needs no epoch.
//   - Keep Decide and Evolve pure. Side effects belong in an [Effect].
//   - Register the types of events and states, never change their names, and keep them
//     decodable as long as there is stored data. [Adapters] translate what earlier releases
//     stored.
//   - Spawn the actor with a backoff (actor.Supervise), so that the actor resumes when its store is
//     available again. Without a backoff, the actor stops after a failed recovery.
//
// # Tour
//
// A [Behaviour] has two functions, Decide and Evolve. [New] turns a behaviour into an actor, and a
// [Config] says where its events are stored. Embed [Effects] in the behaviour to make the effects
// that Decide returns. Package persistencetest tests a behaviour without an actor.
//
// Each command passes through the same stages. The actor admits the command unless it is a duplicate,
// lets the behaviour decide, builds the events and the next state, appends the events, applies the
// next state, and replies.
//
// [Memory] and the packages persistence/sqlite and persistence/postgres are stores: they implement
// [Journal] and [SnapshotStore]. To write another store, build on [Head], which has the rules as
// pure functions, on [CheckAppend], on [Event.Checksum] and on package persistence/storekit, and run the
// conformance kit of package persistencetest. A store may state tighter limits as an [AppendChecker], and report
// dangerous settings as a [Diagnoser]. Its [Driver] needs no SQL: see [WithoutSQL], and docs/guides/writing-a-store.md.
//
// [NewState] is for actors that need no history: their state is stored whole. Package
// persistence/replicated replicates an actor across data centres.
//
// [ReadJournal] reads the events of many ids in the order of their commits. [Adapters.Decode] turns
// them into values, and [Follow] also yields future events. [WithBreaker] puts a circuit breaker in
// front of a journal. Package persistence/repair finds and repairs corruption in a journal, and
// copies journals.
package persistence

// Reading order:
//
//   - what programs use: behaviour.go, effect.go, reminders.go, outbox.go, timed.go, config.go, errors.go;
//   - from the program's types to code that is compiled once: eventsourced.go, plan.go;
//   - the actor: pipeline.go, which has the stages and their invariants, build.go, append.go, entity.go, storage.go, then_witness.go;
//   - its parts: outcome.go, deduplication.go, positions.go, confirmed.go, reminder_set.go, snapshotting.go, archive.go, state.go;
//   - durable messages: sending.go, receiving.go, senders.go;
//   - recovery and deletion: recover.go, replay.go, tail.go, erase.go, retention.go, unknown.go, adapter.go, timeout.go, deadline.go,
//     permits.go;
//   - reading without a claim: cursor.go, fingerprint.go, history.go, changes.go;
//   - stores: event.go, head.go, journal.go, query.go, follow.go, breaker.go, memory.go, memory_query.go, memory_repair.go, owner.go,
//     driver.go;
//   - diagnostics: stats.go, mistakes.go, trace.go.
