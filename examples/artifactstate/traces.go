package main

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"time"

	"go.opentelemetry.io/otel"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/troupe-go/troupe/examples/artifactstate/internal/httpapi"
	"github.com/troupe-go/troupe/telemetry/otel/otlp"
)

// flushWithin limits how long an exiting node tries to export its last spans.
const flushWithin = 2 * time.Second

// startTraces returns a tracer provider that exports spans to a collector. It returns nil if
// neither the configuration file nor the environment names a collector.
func startTraces(ctx context.Context, o options, log *slog.Logger) (*sdk.TracerProvider, error) {
	rare := httpapi.Sampled(log, time.Minute)
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) { rare.Warn("spans were lost", "error", err) }))
	to := o.settings.Traces
	to.Service = cmp.Or(to.Service, os.Getenv("OTEL_SERVICE_NAME"), "artifactstate")
	return otlp.Open(ctx, to, o.listen[0])
}

func stopTraces(traces *sdk.TracerProvider, log *slog.Logger) {
	ctx, cancel := context.WithTimeout(context.Background(), flushWithin)
	defer cancel()
	if err := traces.Shutdown(ctx); err != nil {
		log.Warn("the last spans were lost", "error", err)
	}
}
