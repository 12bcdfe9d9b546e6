// Package ref creates Troupe's own virtual refs, and provides the functions with which they forward
// messages. Package internal/actors/handle specifies the interface that such a ref must implement.
//
// Components that forward messages, such as proxies and shards, use [Refuse] and [StandIn] for
// asks. With them, an ask whose request can't be delivered fails at once with the cause, instead of
// timing out.
//
// # Guarantees
//
//   - [New] and [Init] accept only types that implement that whole interface.
//   - A [Choice] never diverts a message to a receiver that is known to be stalled, unreachable or
//     far behind.
package ref

// The types of package handle are generic, so that they don't depend on package actor. This
// package instantiates them, and wraps each implementation in a handler that the public API of
// package actor accepts. It has no state or locks.
//
// Start reading with ref.go, then send.go.
