// Package repair finds and mends damage in a journal, and copies it into another one.
//
// # Guarantees
//
//   - [Verify] only reads. All other functions change nothing unless they are told to apply their
//     changes. Until then they return what they would do.
//   - Stores in a database can be changed only while no node uses them: set Repair in the Config of
//     package sqlite or postgres. They can't be opened in this way while a node has them open.
//   - Each change is one transaction. After a crash, call the function again.
//   - [Rebuild] loses nothing that a recovery could use. [Truncate] says first how much it deletes.
//
// # Duties
//
//   - Make a backup before you apply changes.
//   - Projections keep what they have made of events that were deleted. Rewind them.
//   - A copy keeps the events, epochs and latest snapshots of each persistence id, and the order
//     of all events, but not their offsets. Projections start again on a copy. Reminders, their progress and
//     all other tables aren't copied.
//
// # Tour
//
// [Verify] yields each [Problem] with its cure. [Run] is the whole package as a command line, for
// a small program of yours that registers your types. Without them, it can't tell whether events
// can be decoded.
//
// Read verify.go, change.go, copy.go, copy_events.go, command.go.
package repair
