// Package otlp exports a node's spans to an OpenTelemetry collector. Its settings can be in the
// node's configuration file.
//
//   - Without settings, the exporter follows OpenTelemetry's environment variables, such as
//     OTEL_TRACES_EXPORTER, OTEL_EXPORTER_OTLP_ENDPOINT and OTEL_EXPORTER_OTLP_PROTOCOL. Settings
//     override the variables, except that OTEL_SDK_DISABLED=true always switches tracing off.
//   - A collector that is slow or unavailable never delays an actor: spans wait in a bounded queue,
//     and are dropped when the queue is full.
//
// Put a [Config] into the struct that package config fills, and give the provider of [Open] to
// oteltroupe.NewTracer. A program that sets up OpenTelemetry by itself doesn't need this package.
package otlp
