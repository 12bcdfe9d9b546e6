// Package cassandra stores events, snapshots, the progress of projections and leases in Apache
// Cassandra 5.0. Choose it for a journal that outgrows one server, or that must not depend on a
// primary. It isn't faster than PostgreSQL, and each append costs far more.
//
// # Usage
//
// List [Driver] in troupe.Options, or call [Open]. [Schema] returns a script for operators who
// create the tables themselves. After events have been deleted, [Store.Trim] frees the space of
// their index entries; [Config].TrimEvery does so automatically.
//
// # Guarantees
//
//   - An append is atomic and fenced. When it has succeeded, a quorum of replicas has stored it. An
//     append whose outcome can't be established within [Config].Timeout fails with
//     persistence.ErrInDoubt. Its outcome is final once the next claim of its id has returned,
//     provided that the claim uses the same store, a store that was opened later, or a newer epoch.
//   - All readers receive the events in the same order and never miss one, even if clocks are wrong
//     or processes stop. Each id's events are in sequence order. An append is ordered after every
//     event that its store has written or read before. Otherwise, the order of different ids'
//     events may differ from real time by the skew of the clocks.
//   - If a process crashes or freezes, its unfinished appends delay readers for about five seconds.
//     A projection with StartAtEnd that first starts in that time still receives the delayed events.
//   - With a replication factor of three, every call works while any one server is down, frozen or
//     cut off.
//   - An append that is too large for the servers is refused before it is sent.
//   - Only an id's own partition grows with its history. All other partitions are bounded.
//
// # Duties
//
//   - Use a replication factor of at least three, and a commitlog_sync of batch or group.
//     [Store.Diagnose] reports other settings.
//   - Keep the history of one id below about 100 MB, with snapshots and deletions.
//   - Repair the keyspace within its gc_grace_seconds, as for any table with deletions. Don't write
//     to Troupe's tables.
//   - Stop all nodes before you restore a backup.
package cassandra

// # Design
//
// Cassandra offers atomic conditional writes within one partition, but no order across partitions.
// A journal needs both: fenced appends for each entity, and one order of all events for
// projections.
//
// The head, the events and the snapshots of a persistence id share one partition of the history
// table. One conditional write can therefore check the epoch and the sequence number, and store the
// events.
//
// The global order comes from the protocol in internal/tickets, whose documentation defines its
// terms. Before each append, the announcer stores a ticket, which fixes the events' offsets.
// Tickets are batched into pages, which are partitioned by minute and listed in a radix tree (type
// index). A reader first learns from the register, the table of active writers, how far it may
// safely read. It then collects the pages in that range (survey.go) and fetches each ticket's
// events (fetch.go). If they are absent, the reader voids the ticket, so that the events can't
// appear behind it later.
//
// Any statement may be executed twice, or long after its call has failed. Writes are therefore
// conditional, idempotent, or given explicit timestamps with which the right version wins.
//
// Within a process, Store.locks serialises the writes to each persistence id. Import locks several
// ids, in sorted order. An append acquires Store.permits after the id's lock. Store.mu only keeps
// writes from starting after Close. announcer.mu guards the writer's state machine and isn't held
// during I/O, whereas register.refreshing is held during reads so that concurrent readers share them.
//
// Start reading with tables.go, then append.go and survey.go.
