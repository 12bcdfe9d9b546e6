// Package stream transfers sequences of elements between actors and their callers, with
// backpressure. An actor answers a request with a sequence, and the caller ranges over an iterator:
// within a process, across nodes, or from a cluster client. The package needs no Start call.
//
// # Usage
//
// A request embeds [Yields]. The caller, or consumer, ranges over [Ask] or [Call]. The actor
// answers with [Reply] and a [Producer] function, or with [NewEmitter] to push elements from its
// own turns. [NewSource] and [NewSink] create stream refs, which can be sent inside messages.
//
// The operators work on a [Flow], which is any function from a context to an iterator. [AskEach]
// and [AskEachByKey] ask actors or entities, and [Parallel] and [ParallelByKey] call functions.
// [Batch] groups elements, [Throttle] limits their rate, and [Merge] combines flows. See Flow for
// their guarantees.
//
// # Guarantees
//
//   - Elements arrive in order, once each, and without a gap. Elements that are lost with a broken
//     connection are sent again.
//   - A loop finishes without an error only after the last element. In every other case the
//     iterator yields one error with the cause, as its last pair.
//   - A producer is never more than a [Window] ahead of its consumer, and never blocks its actor.
//     An element doesn't wait for a batch to fill.
//   - If the consumer breaks out of its loop, its context is done or its node is gone, the
//     producer's context is cancelled with that cause.
//   - A stream fails with [ErrInterrupted] when its actor restarts or stops. This includes
//     passivation, hand-off and shutdown, none of which the stream delays. Elements that were sent
//     earlier still arrive while the node runs. A producer or consumer that is unreachable for
//     about 30 s counts as gone.
//   - Streams that have been idle for a few seconds share one heartbeat per peer node.
//   - An entity that has an open stream isn't passivated for being idle.
//   - A [Source] or a [Sink] can be used once, on any node. It expires if it isn't used in time.
//   - A panic or runtime.Goexit in a producer, or in the consumer of a sink, fails only that
//     stream.
//   - The package blocks only through the system's executor and clock, so it runs in the simulator.
//
// # Duties
//
//   - Register the types of requests and elements that leave the process.
//   - A [Producer] runs outside of the actor's turn, so give it a copy of the state that it needs.
//   - Don't modify an element after sending it.
//   - Return from a Producer when send fails or the context is done.
package stream

// # Design
//
// User code may block or panic at any time, while the protocol must keep acknowledging and
// retransmitting. Each side of a stream therefore has its own actor below /system, the endpoint,
// which runs the state machine of package internal/streams/flow and never calls user code.
// Elements are encoded and decoded on the user's goroutines. Flow control is based on credit: the
// consumer tells the producer how many elements and bytes it may send in total.
//
// The user's goroutine and the endpoint share a buffer: an outlet on the producer's side, and an
// inlet on the consumer's side. Both embed a port, whose lock guards the buffer. The goroutine
// changes the buffer and sends the endpoint a wake message, and the endpoint collects the changes.
// Only the endpoint touches the state machine. An Emitter adds a buffer in front of an outlet; its
// lock is acquired before the outlet's.
//
// An owner ties one side of a stream to a context or to an actor's incarnation. An idle endpoint
// becomes dormant: it stops its timer, and relies on one nodeWatcher per peer node to detect
// failures.
//
// The operators are independent of this protocol. Each loop over an operator's flow creates a
// stage, which holds the goroutines, the context and the only lock of that run.
//
// All waits use latches and the system's executor instead of channels or sync.Cond, so that the
// simulator can schedule them. FromChan is the one exception.
//
// Start reading with endpoint.go, then outlet.go and inlet.go.
