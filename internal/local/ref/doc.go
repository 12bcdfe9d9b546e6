// Package ref makes Troupe's own virtual refs, and passes messages on from them. Package internal/base/contract
// states what such a ref has to do.
//
// # Guarantees
//
//   - [New] and [Init] accept only implementations of the whole contract.
//   - A [Choice] never diverts a message to a receiver that is known to be stalled, unreachable or far behind.
package ref

// Reading order: ref, send, spill.
