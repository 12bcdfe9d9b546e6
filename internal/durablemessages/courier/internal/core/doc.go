// Package core is the protocol core of a courier. It decides which durable messages to send, which
// to park, and what progress to save. A [Core] does no I/O: its caller, the driver, passes each
// [Input] to [Core.Step] and performs the returned effects.
//
// A "lane" is the queue of messages for one receiver. Its older messages may be parked in the
// journal, and the rest are in memory. The "window" consists of the in-memory messages of all
// lanes. A message is "decided" once its receiver has accepted or refused it. A receiver is
// "listed" if the saved progress records that it may have parked messages.
//
// # Guarantees
//
//   - Each batch begins with the oldest message of its lane that isn't known to be decided, and a
//     lane has at most one batch in flight.
//   - The saved offset moves past a message only after the message is decided or parked. A receiver
//     is listed before its messages are parked.
//   - The messages of a failing or slow receiver are parked after [Limits].ParkAfter, or sooner if
//     the window is filling up. A stuck receiver therefore blocks neither other lanes nor the
//     progress, as long as fewer than Limits.Listed receivers are stuck. With Limits.SlowIsBusy,
//     a slow receiver isn't parked during a general overload until a batch fails.
//   - The backlog of a busy receiver doesn't count as the courier's lag, unless more than
//     Limits.Busy receivers are busy. That backlog is parked once a message has waited for that
//     receiver for Limits.ParkAfter.
//   - A lane whose last batch succeeded never waits behind a failing lane, or behind a lane whose
//     receiver has another entity type.
//   - Memory is bounded by the window, plus a constant for each listed receiver.
//   - The same inputs always produce the same effects.
package core

// Design
//
// Each lane has three small state machines: delivery (is a batch in flight?), listing (would the
// next courier find the lane's parked messages?) and parking (is a write to the journal under
// way?). Step updates them for one input, and then starts all the writes, batches and saves that
// the limits allow. The window keeps the messages in the order in which they were read, so its
// oldest entry determines the offset that is safe to save. There are no locks, because a single
// actor owns the Core.
//
// Start reading with message.go, then lane.go and core.go.
