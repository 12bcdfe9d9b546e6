// Package testkit provides tools for testing actors. A [Harness] runs one actor in isolation and
// returns its effects as values. A [Probe] stands in for another actor. A [Clock] is a fake clock
// that the test advances. [New] returns a system that stops with its test and accounts for every
// message.
//
// # Guarantees
//
//   - A system from [New] is stopped at the end of its test. If the system can't stop, the test
//     fails.
//   - In such a system every message is either handled or becomes a dead letter with
//     a reason, and the hooks of every actor are called in order.
//   - A [Harness] runs the real actor, and only when the test asks for it.
//   - A [Probe] sees every message that it is sent, in order. An expectation that fails reports
//     what arrived instead.
//   - With a [Clock], timers fire only during [Clock.Advance], in the order in which
//     they are due.
//
// # Duties
//
//   - Call expectations from the goroutine of the test: a failure ends the test.
//   - Don't share a probe or a clock between the inside and the outside of a
//     testing/synctest bubble.
//
// [Schema] compares the registered messages with the messages of the last release, and reports which
// differences break running nodes or stored data.
//
// The package works with any testing.TB and brings no assertion library.
package testkit

// # Design
//
// The package tests the real runtime instead of a mock of it. Its checks are attached to an
// ordinary actor system through access.Observer, which reports each spawn, each send and each
// activity of an actor. Start combines the observers that Config selects. The checkers, in
// internal/testing/runtimecheck, collect violations during the test, and the test's cleanup function
// reports them.
//
// A Harness also replaces the system's clock and executor. Its executor, stepper, runs one task at
// a time while the test waits, which is why Harness and Inbox need no locks. The harness converts
// the observer's reports into Effect values.
//
// A Probe is an ordinary actor that appends its messages to a queue, from which the test's
// goroutine removes them. Its timeouts use package time, not the system's clock, so they expire
// even if a fake Clock stands still.
//
// Start reading with kit.go, then probe.go and harness.go.
