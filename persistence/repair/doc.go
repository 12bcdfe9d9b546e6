// Package repair finds and repairs corruption in a journal, and copies a journal into another
// store.
//
// # Guarantees
//
//   - [Verify] only reads. All other functions default to a dry run: they return what they would
//     do, and change nothing unless they are told to apply the changes.
//   - A store in a database can be changed only while no node uses it. Set Repair in the Config of
//     package sqlite or postgres; opening then fails while a node has the store open.
//   - Each change is one transaction. After a crash, call the function again.
//   - [Rebuild] loses nothing that a recovery could use. [Truncate] reports how much it would
//     delete.
//   - [Copy] refuses if the copy would lose a durable message, or deliver one again.
//
// # Duties
//
//   - Make a backup before you apply changes.
//   - Projections keep the data that they derived from deleted events, so rewind the projections.
//   - A copy keeps the events, epochs and latest snapshots of each persistence id, and the order of
//     all events, but not their offsets. Projections start again on a copy. Reminders, the offsets
//     of projections and all other tables aren't copied. See [Copy] for the order after a failure.
//
// # Tour
//
// [Verify] yields each [Problem] with its fix. [Run] offers the whole package as a command-line
// tool. Call Run from a small program that registers your types, because the tool can't check
// without them whether events can be decoded.
package repair

// The package uses only the public store interfaces, so it works with any store that implements
// [Store]. It saves no progress of its own: each function derives the remaining work from the
// stored data, which makes it safe to repeat. Copy has three phases. It checks all ids for
// conflicts, copies the events in commit order, and then completes each id with any remaining
// events, its snapshot and its epoch. The epoch comes last, because the destination would then
// refuse the events of earlier owners.
//
// Start reading with verify.go, then change.go and copy.go.
