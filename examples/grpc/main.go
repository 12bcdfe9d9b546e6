// Command grpc serves sharded counters with gRPC, through connect-go.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/troupe-go/troupe"
	oteltroupe "github.com/troupe-go/troupe/telemetry/otel"
	"github.com/troupe-go/troupe/telemetry/otel/otlp"
)

func main() {
	err := run()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "grpc:", err)
	}
	os.Exit(troupe.ExitCode(err))
}

// run runs the node. It doesn't use troupe.Main, which would exit the process before the last spans
// are exported.
func run() error {
	var settings troupe.Settings
	var traces trace.TracerProvider = noop.NewTracerProvider()
	exporter, err := otlp.Open(context.Background(), otlp.Config{Service: "counters"}, fmt.Sprint(os.Getpid()))
	if err != nil {
		return err
	}
	if exporter != nil { // the environment configures a trace exporter
		defer func() {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
			defer cancel()
			_ = exporter.Shutdown(ctx) // OpenTelemetry logs lost spans
		}()
		traces, settings.System.Tracer = exporter, oteltroupe.NewTracer(exporter)
	}
	return troupe.Run(context.Background(), "counters", troupe.Options{Settings: &settings, Args: os.Args[1:]}, func(n *troupe.Node) error {
		n.System().StopOnSignal()
		otel.SetErrorHandler(oteltroupe.ErrorHandler(n.System()))
		return setup(n, traces)
	})
}
