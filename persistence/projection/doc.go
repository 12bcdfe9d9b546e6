// Package projection keeps something up to date with the events of a journal: a table to
// query, a search index, another service.
//
// # Guarantees
//
//   - Every event that the filter selects is handled, and those of one persistence id in
//     the order of their numbers, even if the projection moves to another node, its node
//     dies, or a transaction takes long to commit.
//   - [InTransaction] changes the target exactly once for each event: a handler's writes
//     and the projection's progress are one transaction. [AtLeastOnce] is for targets
//     without transactions; after a failure some events are handled again. With [AtMostOnce]
//     none is, but those that fail are lost.
//   - If a projection runs twice, the instance with the older epoch can't write. With equal epochs, a
//     second instance on the same node is refused, and one on another node is reported.
//   - A projection stops until an operator decides if the journal never issued its offset, as after a
//     restore. With [SQLOffsets] and [Memory], it also stops if its progress belongs to another journal,
//     filter or number of parts.
//   - Events that were deleted before the projection read them are logged and counted in [Status.Missed].
//   - A call of the handler has returned before the next one begins. An orderly stop waits for it, for
//     [Config.StopTimeout]. No error of a handler is mistaken for one of the projection.
//   - An event that can't be handled is tried again, at growing intervals. Without AtMostOnce, no
//     event is skipped unless [Config.SkipAfter] is set. With [Config.StopAfter] the projection stops
//     there until an operator resumes it or skips the event.
//
// # Duties
//
//   - Give each projection a name that never changes, and run it only once: as a singleton,
//     a sharded daemon, or an actor of a program's only process. Pass on the epoch of the
//     grant.
//   - Handlers must obey their context. One that never returns holds its projection up, and the
//     status says so.
//
// # Tour
//
// [New] makes the actor; a [Target] handles the events. The actor accepts [Pause],
// [Resume], [Rewind], [Skip], [GetStatus], [CatchUp] and [WaitFor]. With the last, a program that has changed
// something waits until the projection shows it. [Running] returns the projections of a node.
// [NewShare] divides a projection among a number of workers that may change.
//
// Read projection.go, task.go, read.go, failure.go, change.go, wait.go, notice.go, claim.go, source.go,
// config.go, target.go, sql.go, sql_table.go, command.go, running.go, share.go.
package projection
