// Package oteltroupe integrates actor systems with OpenTelemetry: it creates spans for the messages
// of a trace, and exports the node's metrics. The package isn't called otel, because most programs
// also import the package of that name from go.opentelemetry.io.
//
// Set actor.Config.Tracer to the result of [NewTracer]. The tracer creates a span for:
//
//   - each ask whose context contains a span, from the request to the reply.
//   - each message with a trace, while its actor handles it. The span includes the time for which
//     actor.Await suspends the actor, such as the write of an event-sourced actor.
//   - the moments at which a message leaves one node and arrives on another.
//
// The context of a handler contains the span, as does the context that actor.Go provides. Calls of
// instrumented libraries therefore become child spans, and HTTP requests propagate the trace.
//
// [Projection] continues the trace of a command in the projections that process the command's
// events. [Metrics] exports the metrics that package management serves at /metrics.
//
// # Guarantees
//
//   - A trace is propagated through actors, timers, routers, other nodes, entities and singletons.
//     Typed tells, topics and reliable delivery carry the trace of the context that they are given.
//   - The service that begins a trace decides whether it is sampled. All nodes follow that
//     decision, and so do the services that actors call.
//   - A message without a trace costs nothing extra. A message whose trace isn't sampled costs one
//     allocation, in addition to the allocations that propagate the trace.
//   - Spans are named after types, never after individual actors. The content of messages is not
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
// Spans record error messages and actor paths, and the paths contain the ids of entities. Keep
// secrets out of both.
//
// Shut the provider down after the actor system, or the last spans are lost.
//
// OpenTelemetry writes its errors to package log. To write them to the node's log, install
// [ErrorHandler].
package oteltroupe

// Package actor doesn't depend on OpenTelemetry. It carries a trace as an opaque string,
// actor.Trace, and calls the hooks of an actor.Tracer. This package stores the W3C headers
// traceparent and tracestate in that string (see carrier). The hooks test the sampled flag directly
// in the string before they parse it, which keeps unsampled traces cheap.
//
// Start reading with trace.go, then tracer.go.
