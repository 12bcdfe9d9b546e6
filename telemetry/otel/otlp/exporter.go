package otlp

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"go.opentelemetry.io/contrib/exporters/autoexport"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracegrpc"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/trace"
)

// exporter returns the span exporter that c or the OTEL_* environment variables select, or nil if
// tracing is off.
func (c Config) exporter(ctx context.Context) (trace.SpanExporter, error) {
	const variable = "OTEL_TRACES_EXPORTER"
	name := choice(variable)
	switch {
	case choice("OTEL_SDK_DISABLED") == "true":
		return nil, nil
	case c.Endpoint != "":
		return otlptracehttp.New(ctx, otlptracehttp.WithEndpointURL(strings.TrimSuffix(c.Endpoint, "/")+"/v1/traces"))
	case name == "none":
		return nil, nil
	case name == "" && cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"), os.Getenv("OTEL_EXPORTER_OTLP_ENDPOINT")) == "":
		return nil, nil // unlike autoexport, which would send to localhost
	}
	exporter, err := autoexport.NewSpanExporter(ctx)
	switch {
	case err == nil:
		return exporter, nil
	case name == "" || name == "otlp":
		return otlpExporter(ctx)
	}
	return nil, fmt.Errorf("%s=%q: want one of otlp, console, none and the names given to autoexport.RegisterSpanExporter: %w",
		variable, os.Getenv(variable), err)
}

// otlpExporter returns an OTLP exporter for the protocol that the environment variables select. It
// is the fallback for values that the specification allows but package autoexport rejects:
// http/json, and values in upper case.
func otlpExporter(ctx context.Context) (trace.SpanExporter, error) {
	variable := "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL"
	if choice(variable) == "" {
		variable = "OTEL_EXPORTER_OTLP_PROTOCOL"
	}
	switch choice(variable) {
	case "", "http/protobuf", "http/json":
		return otlptracehttp.New(ctx) // reads the encoding from the same variables
	case "grpc":
		return otlptracegrpc.New(ctx)
	}
	return nil, fmt.Errorf("%s=%q: want grpc, http/protobuf or http/json", variable, os.Getenv(variable))
}

// choice returns the value of an environment variable, trimmed and in lower case.
func choice(variable string) string { return strings.ToLower(strings.TrimSpace(os.Getenv(variable))) }
