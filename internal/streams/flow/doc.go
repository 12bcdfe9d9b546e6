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
// A tick lasts a second. The sender probes at every tick while a batch is unconsumed. If the first
// missing batch has 128 KiB or more, the intervals between its retransmissions double, and the
// stream fails if 30 replies show the same batch as missing. An idle stream that can't become
// dormant, such as one through a client's gateway, is probed every 5 s, and every second while
// probes go unanswered. An unacknowledged Close is repeated at most five times.
//
// The reply to a request for a stream is the producer's ref. Whichever side has received the
// other's ref sends the first frame. The other side then accepts frames only from that actor, and
// answers any other sender with Close. An endpoint's path is /system/stream- followed by 32 random
// hexadecimal digits.
//
// Start reading with frame.go, then session.go and sender.go.
