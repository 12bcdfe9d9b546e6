// Package assoc is the state machine for this node's association with one remote address. It tracks
// which incarnation is at the address, which incarnations are permanently gone, the state of the
// connections, and the reliable delivery of system messages (watch, unwatch, terminated and stop).
//
// # Usage
//
// The package has no I/O, clock or locks. Its caller, package remote, is called the shell. The
// shell reports events by calling the methods of an [Association], one at a time. These methods
// update the state and queue effects, which the shell fetches with [Association.Effects] and
// performs in order. The current time is passed as an argument, and the shell calls
// [Association.Tick] at the time that [Association.Next] returns.
//
// [Lifeline] is a separate state machine. It decides whether the closing of an idle connection
// proves that the peer's process has exited.
//
// # Guarantees
//
//   - An incarnation that is gone is never accepted again. Quarantine applies to one uid, not to
//     the address.
//   - System messages between two incarnations are delivered exactly once and in order, unless one
//     of the two is declared gone.
//   - Only a limited window of system messages is in flight, and the rest are queued, so a burst
//     delays a heartbeat by at most one window. An unwatch cancels a watch that is still queued,
//     and neither is sent.
//   - The known incarnation is only replaced after this node has dialed the address, never because
//     of an incoming message, which may have been delayed.
//   - Every wait has a deadline, and every queue has a size limit.
package assoc

// # Design
//
// An association has several lanes, each with at most one outbound connection: the control lane,
// the lanes for user messages, and the probe lane, which only performs a handshake to find out who
// is at the address. Each lane is idle, dialing, open, or waiting to redial. The shell owns the
// lanes' send queues; the association only learns whether messages are waiting.
//
// An inbound connection or a ref may name a different uid than the known one. Uids don't reveal
// which incarnation is newer, so the association probes the address, and settle acts on the answer.
// Every way of losing an incarnation leads to endIncarnation, which resets the state that belongs
// to that incarnation.
//
// System messages use a sliding window on the control lane. outWindow numbers them and keeps them
// until they are acknowledged, and inWindow accepts only the next number. Both survive reconnects.
// A received system message is held back until the user messages that were sent before it have
// arrived on the other lanes.
//
// There are no timers. Each deadline is computed from the state, by a function in the tables that
// both Next and Tick use, so a change of state can't leave an outdated timer behind.
//
// Start reading with association.go, then lane.go and system.go.
