// Package fencing protects external resources with fencing tokens. Sharded entities and singletons
// use the package when they write to a database, another service, or a resource of the process.
// Each new owner has a newer [actor.Epoch] than its predecessor. A guard remembers the newest epoch
// that it has seen and refuses older epochs, so a replaced owner can't write, even if its process
// was frozen and doesn't know of the replacement. Package persistence fences journals in the same
// way.
//
// [Table] guards single rows, each with a column for the epoch. [SQL] makes a whole transaction
// conditional on a guard row. Both work on PostgreSQL and SQLite. [Memory] guards resources of a
// process, and with [Memory.Handler] an HTTP service; its clients send their epoch with a
// [Transport].
//
// # Guarantees
//
//   - After a call under one epoch has succeeded, every call for the same name under an older epoch
//     fails with an error that wraps [persistence.ErrFenced], and changes nothing.
//   - A call with a newer epoch first waits for the running calls with older epochs to finish, so
//     an old owner can't change what the new owner has read.
//   - Refusals are counted. A guard with a System also publishes each refusal as an event of type
//     [Refused], and adds it to the metrics of package management.
//
// # Duties
//
//   - Get the epoch from sharding's Entity.Epoch, or from NewWithEpoch of a singleton, and pass the
//     epoch with every write.
//   - Claim a resource before you read the data that you will change. Otherwise the old owner may
//     still change the data after your read.
//   - After [persistence.ErrFenced], stop. Another instance has taken over, and a retry can't
//     succeed.
//   - Give each entity, shard or singleton its own name. If two entities share a name, the epoch of
//     one entity locks out the other entity.
//   - Let only authenticated clients reach an HTTP guard. A client that forges a very large epoch
//     locks out the real owner.
//
// Epochs order owners, not the writes of one owner.
package fencing

// Comparing epochs isn't enough for fencing: a former owner could pass the check, freeze, and write
// after its successor has read the data. Each guard therefore keeps newer owners out between the
// check and the write. Memory counts the running calls of each resource under Memory.mu, and makes
// a newer epoch wait for them. SQL locks a guard row for the whole transaction. Table puts the
// check into the statement that writes the row. Both store epochs as fixed-width text (see Token),
// so that the database can compare them.
//
// Start reading with memory.go and fence.go, then sql.go.
