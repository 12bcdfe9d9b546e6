// Package cassandra stores events, snapshots, the progress of projections and leases in Apache Cassandra 5.0. Choose it for a
// journal that outgrows one server, or that must not depend on a primary. It isn't faster than PostgreSQL, but far more expensive
// for each append.
//
// # Guarantees
//
//   - An append is atomic and fenced. When it has succeeded, a quorum of replicas has it. An append whose outcome can't be
//     established within [Config].Timeout fails with persistence.ErrInDoubt, and is settled when the next claim of its id returns: by the same
//     store, by a store that was opened later, or under a newer epoch.
//   - Readers get all events in one order, and never miss one, whatever the clocks say and whichever processes stop. Each id's
//     events are in the order of their numbers. An append comes after every event that its store has written or read before.
//     Otherwise, the order of different ids' events may differ from real time by the skew of the clocks.
//   - With a replication factor of three, every call works while any one server is down, frozen or cut off.
//   - An append that is too large for the servers is refused before it is sent.
//   - Only an id's own partition grows with its history. All other partitions are bounded.
//
// # Duties
//
//   - Use a replication factor of at least three, and a commitlog_sync of batch or group. [Store.Diagnose] reports other settings.
//   - Keep the history of one id below about 100 MB, with snapshots and deletions.
//   - Repair the keyspace within its gc_grace_seconds, as for any table with deletions. Don't write to Troupe's tables.
//   - Stop all nodes before you restore a backup.
//
// # Tour
//
// List [Driver] in troupe.Options, or call [Open]. [Schema] returns the tables for an operator who creates them. [Store.Trim]
// frees the space that readers no longer need after deletions, and [Config].TrimEvery does so automatically.
package cassandra

// Reading order:
//
//   - opening: config.go, url.go, driver.go, store.go, tables.go, schema.go, servers.go, replication.go, journal.go;
//   - monitoring: health.go, diagnose.go, stats.go;
//   - connections: connect.go, login.go, tls.go, dial.go, conn.go, failures.go;
//   - one persistence id: head.go, row.go, locks.go, claim.go, append.go, delete.go, replay.go, snapshot.go, upload.go, repair.go;
//   - the order of all events, whose protocol is in internal/tickets: announcer.go, register.go, pages.go, index.go, import.go;
//   - reading in that order: survey.go, fetch.go, fetch_id.go, resolve.go, trim.go, trim_schedule.go;
//   - beside the journal: ids.go, ids_list.go, versioned.go, offsets.go, lease.go.
