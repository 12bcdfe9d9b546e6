package oteltroupe_test

import (
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	metricscollector "go.opentelemetry.io/proto/otlp/collector/metrics/v1"
	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	otlpmetrics "go.opentelemetry.io/proto/otlp/metrics/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"github.com/troupe-go/troupe/actor"
)

// receiver is a collector that accepts spans and metrics by OTLP over HTTP.
type receiver struct {
	mu      sync.Mutex
	spans   []*otlp.Span
	metrics []*otlpmetrics.Metric
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	in := io.Reader(req.Body)
	if req.Header.Get("Content-Encoding") == "gzip" {
		in, _ = gzip.NewReader(req.Body)
	}
	body, err := io.ReadAll(in)
	var traces collector.ExportTraceServiceRequest
	var metrics metricscollector.ExportMetricsServiceRequest
	export, known := map[string]proto.Message{"/v1/traces": &traces, "/v1/metrics": &metrics}[req.URL.Path]
	if err != nil || !known || proto.Unmarshal(body, export) != nil {
		http.Error(w, "not understood", http.StatusBadRequest)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, resource := range traces.ResourceSpans {
		for _, scope := range resource.ScopeSpans {
			r.spans = append(r.spans, scope.Spans...)
		}
	}
	for _, resource := range metrics.ResourceMetrics {
		for _, scope := range resource.ScopeMetrics {
			r.metrics = append(r.metrics, scope.Metrics...)
		}
	}
	w.Header().Set("Content-Type", "application/x-protobuf")
}

// chain returns the names of the spans from the root to the last child.
func (r *receiver) chain() (names []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var parent []byte
	for _, s := range r.spans {
		if !slices.ContainsFunc(r.spans, func(p *otlp.Span) bool { return string(p.SpanId) == string(s.ParentSpanId) }) {
			parent = s.ParentSpanId
		}
	}
	for {
		i := slices.IndexFunc(r.spans, func(s *otlp.Span) bool { return string(s.ParentSpanId) == string(parent) })
		if i < 0 {
			return names
		}
		names, parent = append(names, r.spans[i].Name), r.spans[i].SpanId
	}
}

// TestFromRequestToRequest follows a trace that comes in over HTTP, goes through an actor
// and out again, and arrives at a collector.
func TestFromRequestToRequest(t *testing.T) {
	spans := &receiver{}
	collector := httptest.NewServer(spans)
	defer collector.Close()
	exporter, err := otlptracehttp.New(t.Context(), otlptracehttp.WithEndpointURL(collector.URL+"/v1/traces"), otlptracehttp.WithCompression(otlptracehttp.GzipCompression))
	require.NoError(t, err)
	w := newWorld(t, sdk.WithBatcher(exporter))
	options := []otelhttp.Option{otelhttp.WithTracerProvider(w.provider), otelhttp.WithPropagators(propagation.TraceContext{})}

	asked := make(chan string, 1)
	warehouse := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { asked <- r.Header.Get("traceparent") }))
	defer warehouse.Close()
	client := &http.Client{Transport: otelhttp.NewTransport(http.DefaultTransport, options...)}
	defer http.DefaultTransport.(*http.Transport).CloseIdleConnections()

	orders := w.spawn(t, "orders", func(ctx *actor.Context) {
		actor.Go(ctx, func(work context.Context) (string, error) {
			req, err := http.NewRequestWithContext(work, http.MethodGet, warehouse.URL, nil)
			if err != nil {
				return "", err
			}
			resp, err := client.Do(req)
			if err != nil {
				return "", err
			}
			return resp.Status, resp.Body.Close()
		}, func(status string, err error) { ctx.Reply(status) })
	})
	front := otelhttp.NewHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, err := actor.AskAs[string](r.Context(), orders, any("order"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		_, _ = io.WriteString(w, status)
	}), "POST /orders", options...)

	r := httptest.NewRequest(http.MethodPost, "/orders", nil)
	r.Header.Set("traceparent", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")
	answer := httptest.NewRecorder()
	front.ServeHTTP(answer, r)
	require.Equal(t, "200 OK", answer.Body.String())
	require.Regexp(t, "^00-4bf92f3577b34da6a3ce929d0e0e4736-[0-9a-f]{16}-01$", <-asked)

	require.NoError(t, w.Stop(context.Background()))
	require.NoError(t, w.provider.Shutdown(context.Background()))
	require.Equal(t, []string{"POST", "ask string", "process otel_test.TestFromRequestToRequest.func2", "GET"}, spans.chain())
}
