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
//   - Deletions of events wait for the projection, unless [Config.MayMissDeleted] is set; see
//     [HoldDeletions]. Events that it has missed all the same, for example because they were deleted
//     before its first start, are logged and counted in [Status.Missed].
//   - Calls of the handler never overlap. A graceful stop waits for the current call, for up to
//     [Config.StopTimeout]. A handler's error is never mistaken for an error of the projection
//     itself.
//   - An event that can't be handled is retried with backoff. Without AtMostOnce, no event is
//     skipped unless [Config.SkipAfter] is set. With [Config.StopAfter] the projection stops at
//     that event until an operator resumes it or skips the event.
//   - Events are handled in the order of the journal. An outage, such as a network error that the
//     handler hasn't marked with [Permanent], never counts towards SkipAfter or StopAfter.
//   - The projections of a system that have caught up with one journal share their reads. A
//     projection that lags or fails reads on its own, and holds up no other.
//   - In a cluster, an event that crashes two hosts in a row is retried with a growing delay, and the
//     log names it; see CrashLoopDelay in cluster.Config.
//
// # Duties
//
//   - Give each projection a name that never changes, and run it only once: as a singleton, a
//     sharded daemon, or an actor of a program's only process. Pass the epoch of the singleton or
//     daemon to the projection.
//   - If you start a projection with [New] or [NewShare], call [HoldDeletions] on the nodes that may
//     run it, and on the hosts of its entities that don't use package troupe.
//   - Handlers must return when their context is cancelled. A handler that never returns blocks its
//     projection, and the status reports the blockage.
//
// # Tour
//
// [New] creates the actor; a [Target] handles the events. The actor accepts [Pause], [Resume],
// [Rewind], [Skip], [GetStatus], [CatchUp] and [WaitFor]. WaitFor lets a program read its own
// writes, by waiting until the projection has handled them. [Running] returns the projections of a
// node.
//
// To spread the entities over n projections, give each projection its own name and Filter.Part(i, n).
// [NewShare] divides a fixed number of parts among a number of workers that may change.
//
// # Reading
//
// A projection is notified of commits made in its own process, and PostgreSQL also notifies it of
// other processes' commits. The projection also polls: every 250 ms, or every second while it is
// idle and listens for PostgreSQL's notifications. If a WaitFor fails with
// persistence.ErrUnavailable, as during a hand-off, ask again.
//
// The projections of a node that have caught up with one journal share one read of the new events,
// which the node keeps for up to 5 s and 8 MiB. Each projection still stores its own progress.
// While most new events are of interest to none of the projections, each reads on its own with its
// filter.
//
// # When only one destination is down
//
// A refused connection may mean that the whole target is down, or that one customer's webhook is
// dead. Only the handler can know, so the projection waits at the event. To continue without the
// event, mark the error with [Permanent] and set [Config.SkipAfter], or send [Skip].
// [Status.Trouble] and the log describe both options.
//
// # Limits
//
//   - In PostgreSQL, an open transaction on the journal's events holds back later events.
//     [Status.Trouble] reports the delay after 10 s.
//   - A projection can't read from a PostgreSQL standby, which can't tell which transactions may
//     still commit.
//   - Status.Missed and Status.Trouble work only with Troupe's own journals. A wrapper of such a
//     journal must pass on the context and all events unchanged.
//   - A SQLite database for InTransaction must be a file other than the journal's. Open it with
//     _pragma=busy_timeout(5000)&_txlock=immediate, and run PRAGMA journal_mode = WAL once, or
//     readers block the projection's commits. The database of troupe.Node.DB is set up in that way.
package projection

// # Design
//
// A projection must pass every selected event to its target in order, although handlers fail or
// hang, instances move between nodes, and journals are restored from backups.
//
// The actor (type projection) does no I/O on its own turns. It runs one task at a time on another
// goroutine, and projection.next chooses the next one. A task claims the progress (reads it and
// fences older instances), reads and handles a batch, or stores an operator's command. A task that
// has called the handler is never abandoned, so handler calls don't overlap. Each write of the
// progress is a compare-and-swap. A failed write may have taken effect, so the projection claims
// again and uses the stored progress to decide what happened. A batch that the handler has rejected
// is repeated one event at a time to find the event at fault.
//
// The stores in this package also record the source of the progress: the journal, the filter and
// the number of parts. A claim that finds another source halts the projection until an operator
// intervenes. The Offsets interface has no parameters for this data, so it travels in the context
// (type call). Likewise, a scan.Scan in the context limits a read of the journal and reports how
// far the read got; see package pageread.
//
// Projections that have caught up share a tail, which caches the newest events of their journal.
// Whenever the tail can't serve a projection, that projection reads the journal itself.
//
// The actor's state needs no lock. tails.mu is acquired before tail.mu, and neither is held while
// events are read or handled.
//
// Start reading with projection.go, then task.go and failure.go.
