// Package contract defines the interface and the required behaviour of virtual refs. Troupe's own
// virtual refs implement [Ref] directly. Package actor wraps user-defined handlers in an adapter
// that implements Ref too.
//
// Package actor imports this package, so the types here take actor.PID and actor.Latch as type
// parameters. Other packages use the aliases in internal/local/ref.
//
// # Guarantees
//
// Every ref provides these guarantees, which the suite in internal/testing/refs checks:
//
//   - Messages from one sender to one receiver stay in order, whatever the options in their
//     [Envelope].
//   - A ref forwards each message, buffers it, reports it as a dead letter, or returns a latch so
//     that the sender retries later.
//   - A ref returns a latch only to a sender that may block, and stops doing so once the full
//     connection or buffer has stalled.
package contract
