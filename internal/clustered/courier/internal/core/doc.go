// Package core decides what a courier does with the durable messages that it has read: which messages it sends, which it parks, and which
// progress it saves. A [Core] is a pure value.
//
// The messages for one receiver form a lane. A lane has a parked part in the journal, followed by a part in memory. The parts in memory
// of all lanes are the window.
//
// # Guarantees
//
//   - Each batch begins with the oldest message of its lane that isn't known to be decided, and a lane has at most one batch in flight.
//   - A saved offset passes a message only after the message is decided or parked. A receiver is listed before its messages are parked.
//   - A lane that fails or is slow leaves the window after [Limits].ParkAfter, or sooner if the window is filling up. So a stuck receiver
//     holds neither other lanes nor the progress, as long as fewer than Limits.Listed receivers are stuck.
//   - The backlog of a busy receiver isn't lag, unless more than Limits.Busy receivers are busy. It leaves the window
//     once a message has waited for that receiver for Limits.ParkAfter.
//   - A lane whose last batch has succeeded waits for no failing lane, and for no lane with another type of receiver.
//   - Memory is bounded by the window, plus a constant for each listed receiver.
//   - Equal inputs give equal effects.
package core

// Reading order: message.go, window.go, lane.go, queue.go, core.go, parking.go, saving.go, report.go.
