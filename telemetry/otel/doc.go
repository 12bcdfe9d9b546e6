// Package oteltroupe integrates actor systems with OpenTelemetry: it creates spans for the messages
// of a trace, and exports the node's metrics.
//
// # Guarantees
//
//   - A trace is propagated through actors, timers, routers, other nodes, entities and singletons.
//     Typed tells, topics and reliable delivery carry the trace of the context that they are given.
//   - The service that begins a trace decides whether it is sampled. All nodes follow that
//     decision, and so do the services that actors call.
//   - A message without a trace costs nothing extra. A message whose trace isn't sampled costs one
//     allocation, in addition to the allocations that propagate the trace.
//   - Spans are named after types, never after single actors. Content of messages is not
//     recorded.
//
// # Duties
//
// Begin traces outside of actors, with a request or a span of your own. Timers and background work
// have no trace, unless a message carries a trace: see [Trace].
//
// An actor that keeps sending itself messages or timers stays in the trace in which it began. Leave
// the trace with SetTrace("") on its context.
//
// The texts of errors are recorded, and the paths of actors, which contain the ids of
// entities. Keep secrets out of both.
//
// Shut the provider down after the actor system, or the last spans are lost.
//
// OpenTelemetry writes its errors to package log. To get them in the node's log, install [ErrorHandler].
//
// # Tour
//
// Put the result of [NewTracer] into actor.Config. The tracer creates spans for
//
//   - each ask with a span in its context, from the request to the answer
//   - each message with a trace, while its actor handles it. The span includes the time for which
//     actor.Await suspends the actor, such as the write of an event-sourced actor
//   - the moments at which a message leaves one node and arrives on another.
//
// The context of a handler contains the span, as does the context that actor.Go provides. Calls of
// instrumented libraries therefore become child spans, and HTTP requests propagate the trace.
//
// [Projection] continues the traces of commands in projections of their events.
//
// [Metrics] exports what package management serves at /metrics.
//
// The package isn't called otel, because most programs also import the package of that name
// from go.opentelemetry.io.
package oteltroupe

// Read trace.go, tracer.go, projection.go, metrics.go, errors.go.
