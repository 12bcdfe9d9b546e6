// Package otlp sends the spans of a node to a collector of OpenTelemetry, with settings that can be
// in the node's configuration file.
//
//   - Without settings it does what the variables of OpenTelemetry say, such as
//     OTEL_TRACES_EXPORTER, OTEL_EXPORTER_OTLP_ENDPOINT and OTEL_EXPORTER_OTLP_PROTOCOL. Settings win
//     over them, except that OTEL_SDK_DISABLED=true always switches tracing off.
//   - A collector that is slow or away never holds up an actor: spans wait in a bounded queue, and
//     are lost when it is full.
//
// Put a [Config] into the struct that package config fills, and give the provider of [Open] to
// oteltroupe.NewTracer. A program that sets up OpenTelemetry by itself doesn't need this package.
//
// Read otlp.go, exporter.go.
package otlp
