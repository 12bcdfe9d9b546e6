// Package fieldrecord keeps a release of a program from reading stored data after it has renamed a field,
// because all stored values of that field would read as zero.
//
// The hosts of an entity type or a persistent singleton record the fields of its stored types in its
// journal. A release is refused if one of its structs has lost a field without declaring that, and has
// gained a field of the same kind. Only types are compared, so no stored data is ever refused.
//
// # Guarantees
//
//   - A type that has been recorded is always accepted again, so restarts and rollbacks succeed.
//   - Two releases that start at once are treated as if one had started first.
//   - A journal that is down or read-only doesn't prevent a start. The comparison then precedes the first
//     read of the type's data, and each recovery tries to record the types until that has succeeded.
//   - A damaged record is replaced.
package fieldrecord

// # Design
//
// A record is a pure value that holds a fields.Outline for each wire name. A Check connects it to a
// journal, and Checks runs the checks of one node during its start. A Check has no lock: concurrent
// attempts within a node are as safe as those of several nodes, because each write names the version of
// the record that it replaces.
//
// Start reading with record.go, then check.go.
