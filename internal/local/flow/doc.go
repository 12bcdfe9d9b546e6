// Package flow is the protocol of package stream, as values: credit-based flow control over messages
// that may be lost, repeated or reordered. It also has what gateways, metrics and sharding must know
// of streams.
//
// # Guarantees
//
//   - A [Receiver] delivers the batches of a [Sender] once each, in order, and without a gap.
//   - Neither side keeps more than a [Window] of elements, plus one element.
//   - Each side ends: by a close, by the loss of its peer, or after [SilenceTicks] ticks without a frame.
//   - A supervised side with nothing outstanding rests: it needs no ticks and sends no frames. One [Pulse] for each node
//     then detects silence.
//
// Time is counted in ticks, so a process that was frozen doesn't blame its peer.
package flow

// Reading order: errors, elements, frame, session, sender, receiver, pulse, endpoint, stats, owners.
