// Package handle declares the internal API of package actor, which Troupe's own components may use,
// but programs may not. Package actor imports this package, so the types here take actor.PID and
// actor.Latch as type parameters.
//
// Components obtain a [System] or a [Turn] from internal/actors/access. Code that has only a
// context.Context can look up [TurnKey], [OriginKey] and [CarriedKey]. The last of these holds the
// trace and the metadata of a request, which propagate to the messages that are sent with that
// context. While a message is in transit, a wire.Traced wrapper holds both.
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
