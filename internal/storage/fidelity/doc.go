// Package fidelity finds out whether a snapshot restores the state from which it was made. It is the
// library's only comparison of states.
//
// The codec refuses types that would lose data, but some values still change in a round trip: a field
// with the tag "-" becomes zero, an int in an interface becomes an int64, and two pointers to one
// value become pointers to two copies. Evolve would then continue differently after a recovery.
//
// A [Checker] offers three steps, from the cheapest to the most expensive:
//
//  1. [Checker.OmittedField] examines a type, so that a program can be refused at its start.
//  2. [Checker.MayChange] looks in a value for the parts that an encoding may change.
//  3. [Checker.Compare] compares a value with its decoded copy, and names the fields that differ.
//
// All three skip fields with the tag `troupe:"lossy"`, and mutexes.
//
// # Limits
//
// A type that encodes itself is trusted, because its private fields often differ between equal values.
//
// Shared memory counts as a difference if a pointer or a map is involved, unless the pointer leads to a
// string or to an immutable value such as a time. Two slices may share their elements. Nearly every
// state that copies a struct has such slices, so refusing them would end the snapshots of most programs.
package fidelity

// Design
//
// A plan (plan.go) describes one Go type, and records in its traits whether anything inside can change.
// Both walks, scan.go and compare.go, skip the other parts, so a list of plain structs costs nothing,
// however long it is. They find shared memory by collecting the address ranges that they pass, and
// sorting these at the end (spans.go).
//
// Plans are immutable once they are cached, and a walk belongs to one call, so there are no locks.
