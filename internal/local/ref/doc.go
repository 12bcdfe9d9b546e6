// Package ref creates Troupe's own virtual refs, and provides the functions with which they forward
// messages. Package internal/base/contract specifies the interface that such a ref must implement.
//
// # Guarantees
//
//   - [New] and [Init] accept only types that implement that whole interface.
//   - A [Choice] never diverts a message to a receiver that is known to be stalled, unreachable or
//     far behind.
package ref

// The types of package contract are generic, so that they don't depend on package actor. This
// package instantiates them, and wraps each implementation in a handler that the public API of
// package actor accepts. It has no state or locks.
//
// Start reading with ref.go, then send.go.
