// Package handle declares the internal API of package actor, which Troupe's own components may use,
// but programs may not. Package actor imports this package, so the types here take actor.PID and
// actor.Latch as type parameters.
//
// Components obtain a [System] or a [Turn] from internal/actors/access. Code that has only a
// context.Context can look up [TurnKey], [OriginKey] and [CarriedKey]. The last of these holds the
// trace and the metadata of a request, which propagate to the messages that are sent with that
// context. While a message is in transit, a wire.Traced wrapper holds both.
//
// # Direct calls
//
// An operation that runs for each message must not pay for a look-up or an interface call, and some
// signatures need too many types of package actor. Those operations are methods of access.Direct and,
// for remoting, of access.Port. Only the holder of a [Key] can obtain these two values. Package
// remote implements [Link], and keeps a [Batch] for each connection.
//
// # Observers
//
// The test kits monitor a system through an [Observer], which they install with access.Observe.
//
// # Virtual refs
//
// Troupe's own virtual refs implement [Ref] directly, using the aliases in internal/messaging/ref.
// Package actor wraps user-defined handlers in an adapter that implements Ref too.
//
// Every ref provides these guarantees, which the suite in internal/testing/refs checks:
//
//   - Messages from one sender to one receiver stay in order, whatever the options in their
//     [Envelope].
//   - A ref forwards each message, buffers it, reports it as a dead letter, or returns a latch so
//     that the sender retries later.
//   - A ref returns a latch only to a sender that may block, and stops doing so once the full
//     connection or buffer has stalled.
package handle

// # Design
//
// The package has almost no code, only declarations. Package actor implements the interfaces on
// its unexported types runtimeOf and turnHandle, and package access instantiates the generic types
// for all other packages. No exported type of package actor has a field or method that mentions a
// [System] or a [Turn], because each package of a user would then compile them again.
//
// Start reading with system.go, then ref.go.
