// Package contract states what every virtual ref has to do. Troupe's own refs implement [Ref], and package actor wraps
// the handlers of programs in one adapter that implements Ref too.
//
// The package lies beneath package actor, so its types take actor.PID and actor.Latch as parameters. Other packages use
// the aliases in internal/local/ref.
//
// # Guarantees
//
// Each ref keeps these promises, which the suite in internal/testing/refs checks:
//
//   - Messages from one sender to one receiver stay in order, whatever their mode.
//   - A message is passed on, kept, or made a dead letter, unless the ref hands the message back with a latch.
//   - A ref hands a message back only to a patient sender, and stops doing so once the way has stalled.
package contract
