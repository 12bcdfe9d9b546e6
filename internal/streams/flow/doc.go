// Package flow contains the protocol cores of package stream: credit-based flow control over
// messages that may be lost, duplicated or reordered. It also holds the declarations about streams
// that gateways, metrics and sharding need.
//
// # Guarantees
//
//   - A [Receiver] delivers the batches of a [Sender] once each, in order, and without a gap.
//   - Neither side keeps more than a [Window] of elements, plus one element.
//   - Neither side hangs: it stops when the stream is closed, when its peer is lost, or after
//     [SilenceTicks] ticks without a frame.
//   - After the input [Supervise], a side with nothing outstanding becomes dormant: it needs no
//     ticks and sends no frames. A single [Pulse] for each peer node then detects failures for all
//     dormant streams.
//
// Time is counted in ticks, so that a process that was frozen doesn't mistake its own pause for the
// silence of its peer.
package flow

// # Design
//
// Sender and Receiver are state machines without locks. The actor that runs one, its endpoint,
// passes each Input to Step and performs the returned Effects. Both embed a session, which handles
// opening, closing and failure detection.
//
// The receiver grants a window in Credit frames, and the sender keeps each batch until it is
// acknowledged. There is no retransmission timeout. Instead, the sender sends Probe frames with the
// number of batches sent. If the reply shows that the probe has arrived but an earlier batch
// hasn't, the sender retransmits.
//
// Start reading with frame.go, then session.go and sender.go.
