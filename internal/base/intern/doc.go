// Package intern provides a map with weak values. All callers that look up the same key receive the
// same pointer, and the entry disappears once nothing refers to the value.
//
// Troupe uses it for refs to remote actors, refs to entities, and the nodes behind addresses. A
// long-running process can see any number of these, and only the garbage collector knows when one
// is no longer needed.
package intern
