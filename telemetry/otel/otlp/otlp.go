package otlp

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/sdk/trace"

	"github.com/troupe-go/troupe/internal/ops/redact"
)

// Config specifies where spans are exported. Use OpenTelemetry's environment variables for headers,
// certificates and all other settings.
type Config struct {
	// Endpoint is the URL of a collector that accepts OTLP over HTTP, such as
	// "http://collector:4318", without the path /v1/traces. Default: taken from
	// OTEL_TRACES_EXPORTER and OTEL_EXPORTER_OTLP_ENDPOINT. If neither is set, there are no spans.
	Endpoint string
	// Service is the name of the service in all spans. Default: taken from OTEL_SERVICE_NAME or
	// OTEL_RESOURCE_ATTRIBUTES, or else "unknown_service:" and the name of the program.
	Service string
	// Sample is the fraction of traces that are recorded, above 0 and up to 1. It applies only to
	// traces that begin on this node. Default: taken from OTEL_TRACES_SAMPLER, or else all. Lower
	// values cost less.
	Sample float64
}

// Validate returns an error for the first field that is out of range.
func (c Config) Validate() error {
	u, err := url.Parse(c.Endpoint)
	if c.Endpoint != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || redact.Ambiguous(c.Endpoint)) {
		return fmt.Errorf("Endpoint %q: want a URL such as http://collector:4318", redact.Address(c.Endpoint))
	}
	if c.Sample < 0 || c.Sample > 1 {
		return fmt.Errorf("Sample %v: want a share above 0 and up to 1, or 0 for the default", c.Sample)
	}
	return nil
}

// Open returns a tracer provider that sends spans to the collector. It returns nil if no collector
// is configured, or if the environment variables switch tracing off. instance identifies this node
// within the service, for example by its address. Open doesn't wait for the collector. Call the
// provider's Shutdown after the actor system has stopped, or the last spans are lost.
func Open(ctx context.Context, c Config, instance string) (*trace.TracerProvider, error) {
	if err := c.Validate(); err != nil {
		return nil, fmt.Errorf("send spans: %w", err)
	}
	exporter, err := c.exporter(ctx)
	if err != nil {
		return nil, fmt.Errorf("send spans: %w", err)
	}
	if exporter == nil {
		return nil, nil
	}
	self, err := c.resource(ctx, instance)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("send spans: %w", err), exporter.Shutdown(ctx))
	}
	options := []trace.TracerProviderOption{trace.WithBatcher(exporter), trace.WithResource(self)}
	if c.Sample > 0 {
		options = append(options, trace.WithSampler(trace.ParentBased(trace.TraceIDRatioBased(c.Sample))))
	}
	return trace.NewTracerProvider(options...), nil
}

// resource returns the OpenTelemetry resource that describes this node. c and instance override the
// environment variables, which override the defaults.
func (c Config) resource(ctx context.Context, instance string) (*resource.Resource, error) {
	program, err := os.Executable()
	if err != nil {
		program = "go"
	}
	defaults, err := resource.New(ctx, resource.WithTelemetrySDK(),
		resource.WithAttributes(attribute.String("service.name", "unknown_service:"+filepath.Base(program))))
	if err != nil {
		return nil, err
	}
	all := append(defaults.Attributes(), resource.Environment().Attributes()...)
	if instance != "" {
		all = append(all, attribute.String("service.instance.id", instance))
	}
	if c.Service != "" {
		all = append(all, attribute.String("service.name", c.Service))
	}
	return resource.NewSchemaless(all...), nil // for duplicate keys, the last value wins
}
