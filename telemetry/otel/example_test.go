package oteltroupe_test

import (
	"context"
	"fmt"
	"net/http"

	"github.com/rs/zerolog"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	oteltroupe "github.com/troupe-go/troupe/telemetry/otel"
)

type Greet struct {
	actor.Returns[string]
	Name string
}

type Greeter struct{}

func (Greeter) Receive(ctx *actor.Context, m Greet) { actor.Reply(ctx, m, "Hello, "+m.Name) }

func Example() {
	spans := tracetest.NewInMemoryExporter()
	provider := trace.NewTracerProvider(trace.WithSyncer(spans))
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("hello", actor.Config{Logger: &quiet, Tracer: oteltroupe.NewTracer(provider)})
	if err != nil {
		fmt.Println(err)
		return
	}
	greeter, err := actor.SpawnTyped(sys, "greeter", func() actor.Receiver[Greet] { return Greeter{} })
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx, request := provider.Tracer("example").Start(context.Background(), "GET /hello") // otelhttp does this
	fmt.Println(actor.Ask(ctx, greeter, Greet{Name: "Ada"}))
	request.End()

	fmt.Println(sys.Stop(context.Background()))
	for _, s := range spans.GetSpans() {
		fmt.Println(s.Name)
	}
	// Unordered output:
	// Hello, Ada <nil>
	// <nil>
	// process oteltroupe_test.Greeter
	// ask oteltroupe_test.Greet
	// GET /hello
}

// This service samples 1 % of its traces, and sends them to the collector named by the environment
// variable OTEL_EXPORTER_OTLP_ENDPOINT.
func ExampleNewTracer() {
	serve := func(ctx context.Context) error {
		exporter, err := otlptracehttp.New(ctx)
		if err != nil {
			return err
		}
		provider := trace.NewTracerProvider(trace.WithBatcher(exporter),
			trace.WithSampler(trace.ParentBased(trace.TraceIDRatioBased(0.01))))
		defer provider.Shutdown(context.Background()) // sends the last spans
		otel.SetTracerProvider(provider)
		otel.SetTextMapPropagator(propagation.TraceContext{})

		sys, err := actor.NewSystem("hello", actor.Config{Tracer: oteltroupe.NewTracer(provider)})
		if err != nil {
			return err
		}
		defer sys.Stop(context.Background())
		greeter, err := actor.SpawnTyped(sys, "greeter", func() actor.Receiver[Greet] { return Greeter{} })
		if err != nil {
			return err
		}
		hello := func(w http.ResponseWriter, r *http.Request) {
			text, err := actor.Ask(r.Context(), greeter, Greet{Name: r.FormValue("name")})
			if err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
				return
			}
			fmt.Fprintln(w, text)
		}
		return http.ListenAndServe("localhost:8080", otelhttp.NewHandler(http.HandlerFunc(hello), "hello"))
	}
	_ = serve
}

// Tell takes no context, so attach the trace to the message with actor.WithTrace.
func ExampleTrace() {
	var audit actor.PID
	_ = func(w http.ResponseWriter, r *http.Request) {
		audit.Tell(actor.WithTrace("somebody was here", oteltroupe.Trace(r.Context())))
	}
}

func ExampleMetrics() {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("hello", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer cl.Leave(ctx)
	reader := metric.NewManualReader(metric.WithProducer(oteltroupe.Metrics(cl)))
	provider := metric.NewMeterProvider(metric.WithReader(reader))
	defer provider.Shutdown(ctx)
	var all metricdata.ResourceMetrics
	if err := reader.Collect(ctx, &all); err != nil {
		fmt.Println(err)
		return
	}
	for _, m := range all.ScopeMetrics[0].Metrics {
		if m.Name == "troupe.cluster_ready" {
			fmt.Println(m.Name, m.Data.(metricdata.Gauge[float64]).DataPoints[0].Value)
		}
	}
	// Output: troupe.cluster_ready 1
}

// This node sends its metrics every minute to the collector named by the environment variable
// OTEL_EXPORTER_OTLP_ENDPOINT.
func ExampleMetrics_collector() {
	serve := func(ctx context.Context, cl *cluster.Cluster) error {
		exporter, err := otlpmetrichttp.New(ctx)
		if err != nil {
			return err
		}
		reader := metric.NewPeriodicReader(exporter, metric.WithProducer(oteltroupe.Metrics(cl)))
		provider := metric.NewMeterProvider(metric.WithReader(reader))
		defer provider.Shutdown(context.Background()) // flushes the remaining metrics
		<-ctx.Done()
		return nil
	}
	_ = serve
}
