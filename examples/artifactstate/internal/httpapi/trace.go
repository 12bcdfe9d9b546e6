package httpapi

import (
	"net/http"
	"strings"

	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel/propagation"
)

// Traced returns a handler that serves the API and, if Config.Traces is set, records a span for
// each request to an entity. Other requests, such as the health checks of load balancers, aren't
// traced.
func (a *API) Traced() http.Handler {
	if a.config.Traces == nil {
		return a
	}
	return otelhttp.NewHandler(a, "",
		otelhttp.WithTracerProvider(a.config.Traces),
		otelhttp.WithPropagators(propagation.TraceContext{}),
		otelhttp.WithFilter(func(r *http.Request) bool {
			_, known := a.routes[r.URL.Path]
			return known && strings.HasPrefix(r.URL.Path, entityPrefix)
		}),
		otelhttp.WithSpanNameFormatter(func(_ string, r *http.Request) string { return r.Method + " " + r.URL.Path }),
	)
}
