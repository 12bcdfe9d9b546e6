// Package projection builds read models from the events of a journal: the query side of CQRS. A
// projection passes each event to a handler that updates a table, a search index or another
// service, and stores its offset.
//
// # Guarantees
//
//   - Every event that the filter selects is handled, and the events of one persistence id in
//     sequence order, even if the projection moves to another node, its node dies, or a transaction
//     takes long to commit.
//   - [InTransaction] changes the target exactly once for each event: a handler's writes and the
//     projection's progress are one transaction. [AtLeastOnce] is for targets without transactions;
//     after a failure some events are handled again. With [AtMostOnce], no event is handled again,
//     but events that fail are lost.
//   - If a projection runs twice, the instance with the older epoch can't write. With equal epochs,
//     a second instance on the same node is refused, and a second instance on another node is
//     reported.
//   - If the journal never issued a projection's offset, as after a restore, the projection stops
//     until an operator intervenes. With [SQLOffsets] and [Memory], a projection also stops if its
//     progress belongs to another journal, filter or number of parts.
//   - Events that were deleted before the projection read them are logged and counted in [Status.Missed].
//     With [HoldDeletions], deletions wait for the projection.
//   - Calls of the handler never overlap. A graceful stop waits for the current call, for up to
//     [Config.StopTimeout]. A handler's error is never mistaken for an error of the projection
//     itself.
//   - An event that can't be handled is retried with backoff. Without AtMostOnce, no event is
//     skipped unless [Config.SkipAfter] is set. With [Config.StopAfter] the projection stops at
//     that event until an operator resumes it or skips the event.
//   - A failure of the network skips an event only if another id's event succeeds between two such failures.
//     Without SkipAfter, events are handled in the order of the journal.
//   - The projections of a system that have caught up with one journal share their reads. A projection that
//     lags or fails reads on its own, and holds up no other.
//
// # Duties
//
//   - Give each projection a name that never changes, and run it only once: as a singleton, a
//     sharded daemon, or an actor of a program's only process. Pass the epoch of the singleton or
//     daemon to the projection.
//   - Handlers must return when their context ends. A handler that never returns blocks its
//     projection, and the status reports the blockage.
//
// # Tour
//
// [New] makes the actor; a [Target] handles the events. The actor accepts [Pause], [Resume],
// [Rewind], [Skip], [GetStatus], [CatchUp] and [WaitFor]. WaitFor lets a program read its own
// writes, by waiting until the projection has handled them. [Running] returns the projections of a
// node. [NewShare] divides a projection among a number of workers that may change.
package projection

// Read projection.go, task.go, read.go, tails.go, tail.go, excerpt.go, failure.go, probe.go, change.go, wait.go, hold.go, notice.go,
// claim.go, source.go, second.go, witness.go, config.go, target.go, sql.go, sql_table.go, command.go, running.go, share.go.
