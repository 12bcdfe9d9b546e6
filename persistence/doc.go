// Package persistence provides event sourcing and durable state for actors. An event-sourced actor
// stores its changes as events in a journal, and recovers its state by replaying them.
//
// # Tour
//
// A [Behaviour] has two functions: Decide turns a command into an [Effect], and Evolve applies an
// event to the state. [New] turns a behaviour into an actor, and a [Config] specifies where its
// events are stored. Embed [Effects] in the behaviour to create the effects that Decide returns.
// Package persistencetest tests a behaviour without an actor.
//
// For each command, the actor checks that the command isn't a duplicate, calls Decide, encodes the
// events, computes the next state, and appends the events to the journal. Only then does it adopt
// the next state and reply.
//
// [Memory] and the packages persistence/sqlite and persistence/postgres are stores: they implement
// [Journal] and [SnapshotStore]. To write another store, build on [Head], which implements the
// rules of a journal as pure functions, on [CheckAppend], on [Event.Checksum] and on package
// persistence/storekit, and run the conformance kit of package persistencetest. A store may declare
// tighter limits as an [AppendChecker], and report dangerous settings as a [Diagnoser]. Its
// [Driver] needn't support SQL: see [WithoutSQL], and docs/guides/writing-a-store.md.
//
// [NewState] is for actors that need no history: it stores the whole state at each change. Package
// persistence/replicated replicates an actor across data centres.
//
// [ReadJournal] reads the events of many persistence ids in commit order. [Adapters.Decode] turns
// stored events into values, and [Follow] keeps yielding events as they are committed.
// [WithBreaker] puts a circuit breaker in front of a journal. Package persistence/repair finds and
// repairs corruption in a journal, and copies journals.
//
// # Guarantees
//
//   - Replies are sent, and functions given to [Effect.Then] run, after the events of their command
//     are stored. Every later recovery finds these events, in order and unchanged.
//   - A recovery restores the state, if Evolve is pure. Commands are handled one at a time and in
//     order; they wait during recoveries and writes. With [Config].CommandsPerAppend, waiting
//     commands share a write, and succeed or fail together.
//   - After a write that failed or is in doubt, an actor never resumes with its state in memory,
//     whatever its supervisor decides. The next incarnation recovers from the journal.
//   - An event that couldn't be decoded again is never stored, and Evolve sees a new event exactly
//     as a recovery will see it. A command whose events can't be stored fails without affecting
//     other commands.
//   - A store that doesn't answer, or ignores its context, blocks an actor for no longer than the
//     timeouts in [Config].
//   - The events of a persistence id are numbered without gaps. If two writers use the same number,
//     one of the writers is refused. A new owner claims the id under a newer epoch before it reads;
//     from then on the former owner can't write, even if it doesn't know yet that it was replaced.
//     The former owner stops when it learns of the replacement.
//   - Commands that are [Identified] are deduplicated, as are the occurrences of reminders that an
//     effect's own reply confirms. A duplicate of a recent command has no second effect, even after a
//     crash or on another node. The duplicate's sender receives the stored reply, or else [ErrRepeated];
//     a durable state stores only the replies of its last append. With [WithRequest], an id that is
//     reused for another request is refused.
//   - A record from a feed (package feed) takes effect once, however often it is delivered, because
//     its position in the feed is stored with its events.
//   - A reminder that an effect sets or cancels ([Effect.Remind]) changes if and only if the
//     effect's events are stored.
//   - A durable message ([Effect.Send]) exists if and only if the effect's events are stored. Its
//     receiver stores exactly one decision about it, and receives the messages of one sender in
//     order. Deleting events never loses a message.
//   - Snapshots are only an optimization. Events are deleted only when a stored snapshot covers them.
//     A damaged or unreadable snapshot is skipped. So is one that is older than a field of the state,
//     if the events before it can be replayed and the field lacks the tag `troupe:"startsZero"`.
//   - A snapshot is saved only if it restores the state, apart from time zones, the elements that two
//     slices share, and fields with the tag `troupe:"lossy"`. Types that encode themselves are trusted.
//   - A snapshot, and the deletion of old events, snapshots or states, continues after its actor
//     has stopped. It delays a passivation or a hand-off by at most half a second, and the system's
//     shutdown by at most half of the last phase's timeout. If it is cut short, the next deletion
//     catches up.
//   - An older release of the application doesn't destroy unknown fields: stored fields that its Go
//     types lack. A durable state keeps an unknown field with the struct that contained it, until
//     that struct is removed or replaced. If a command may have changed or moved such a struct, and
//     the struct has no key (see [NewState]), the command fails with [ErrUnavailable]. So does a
//     command that resets the whole state. A snapshot that was saved while unknown fields were
//     ignored causes no deletion of events, and a release that knows the fields skips it.
//   - Unknown fields in data from before Troupe 0.5 never cause a command to fail, and don't
//     prevent the deletion of events. A release that knows such a field replays the events that
//     remain.
//   - A redelivery doesn't bring back data that [Effects.Delete] has erased. This holds for
//     confirmed and refused feed records, unless the actor or its store fails just after the reply.
//     It also holds for remembered commands and, with [Config].RememberCommands, for the messages of
//     package delivery that produced events, and for all messages of a durable producer.
//   - An erasure that was interrupted or postponed is completed by the actor's next recovery at the
//     latest.
//
// # Duties
//
//   - Give each persistence id one owner at a time. In a cluster, sharding and singletons ensure a
//     single owner; pass their epoch in [Config]. A single-process program needs no epoch.
//   - Keep Decide and Evolve pure. Side effects belong in an [Effect].
//   - Register the types of events and states, never change their wire names, and keep them
//     decodable as long as there is stored data. [Adapters] translate data that earlier releases
//     stored.
//   - Spawn the actor with a backoff (actor.Supervise), so that the actor starts again when its
//     store is available. Without a backoff, the actor stops after a failed recovery.
package persistence

// # Design
//
// A persistent actor must keep its state equal to what a recovery would rebuild, although any write
// may fail or remain in doubt, another node may take over the id, and commands may be delivered
// twice. The package achieves this by putting everything that a command changes into one atomic
// append, and by recovering from the journal after any failed append. Several commands may share that
// append; see gather.go.
//
// The generic types eventSourced and Effect only convert between the user's types and untyped
// values. The work is done by entity and plan, which aren't generic and are therefore compiled
// once. An entity delegates to five components: dedupWindow (duplicate commands), feedPositions
// (duplicate feed records and durable messages), reminderSet, snapshotter and wholeStates (durable
// state). A recovery rebuilds their data. A cursor reuses the recovery code to read an entity's
// state without claiming its id.
//
// saved.go stores the states of ordinary entities with troupe.InDatabase, in the format of a durable state.
//
// window.go holds the remembered commands, with a limit for each class of sender. steps.go tells a
// redelivery from another command that carries the same delivery, and gaps.go from one that later
// deliveries have overtaken.
//
// Besides the user's events, an append may contain bookkeeping records: events named journals.HandledName
// that hold a command's id and replies, feed positions, reminder tokens or a durable message. They
// use up sequence numbers, but Evolve never sees them. Snapshots include the command ids, positions
// and tokens, so that these survive the deletion of events.
//
// An entity has no lock, because only the actor's turns touch it. Calls to the store run on other
// goroutines under a timeout, and are abandoned if the store ignores its context. Such work may
// outlive the actor, so it uses only the read-only storage struct and its own copies. Snapshots and
// deletions do so on purpose; see cleanup.go. The data that a system's entities share is in the
// type counts, and is safe for concurrent use. When idleTimeout.mu and deadlines.mu are both held,
// idleTimeout.mu is taken first.
//
// Start reading with pipeline.go, which lists the stages of a command and their invariants, then
// entity.go and replay.go.
