// Package stream moves sequences between actors and their callers, with back-pressure. An actor answers
// a request with a sequence, and the caller ranges over an iterator: within a process, across nodes,
// or from a cluster client. The package needs no Start call.
//
// # Guarantees
//
//   - Elements arrive in order, once each, and without a gap. What a broken connection loses is
//     sent again.
//   - A loop ends without an error only after the last element. Every other end is an error with its
//     cause, yielded once, as the last pair.
//   - A producer is never more than a [Window] ahead of its consumer, and never blocks its actor.
//     An element doesn't wait for a batch to fill.
//   - When the consumer breaks out of its loop, its context ends or its node is gone, the producer's
//     context ends with the cause.
//   - A stream ends with [ErrInterrupted] when its actor restarts or stops, and so also at passivation,
//     hand-off and shutdown, which the stream doesn't delay. Elements that were sent before still
//     arrive while the node runs. An end that is unreachable for about 30 s counts as gone.
//   - Between nodes, streams that have been silent for some seconds share one heartbeat for each peer node.
//   - An entity that has an open stream isn't passivated for being idle.
//   - A [Source] or a [Sink] can be used once, on any node. Unused, it expires.
//   - A panic or runtime.Goexit in a producer, or in the consumer of a sink, ends only that stream.
//   - The package blocks only through the system's executor and clock, so it runs in the simulator.
//
// # Duties
//
//   - Register the types of requests and elements that leave the process.
//   - A [Producer] runs outside of the actor's turn: give it a copy of the state that it needs.
//   - Don't change an element after sending it.
//   - Return from a Producer when send fails or the context ends.
//
// # Tour
//
// A request embeds [Yields]. The caller ranges over [Ask] or [Call]. The actor answers with [Reply] and
// a [Producer], or with [NewEmitter] to push elements from its own turns. [NewSource] and [NewSink]
// make stream refs, which travel inside messages.
//
// The operators work on a [Flow], which is any function from a context to an iterator: [AskEach] and
// [AskEachByKey] ask actors or entities, [Parallel] and [ParallelByKey] call functions, and there are
// [Batch], [Throttle] and [Merge]. Flow states their guarantees.
//
// Each end of a stream is an actor below /system, the endpoint, which runs the protocol of package
// internal/local/flow. The program's goroutine exchanges batches with the endpoint through an outlet or an
// inlet.
package stream

// Reading order: errors, options, size, monitor, keeper, endpoint, outlet, inlet, owner, producer, trace, ask, emitter, refs;
// operator, operator_*.
