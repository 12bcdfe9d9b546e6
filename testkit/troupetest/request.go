package troupetest

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/troupe-go/troupe"
)

// Response is the answer to a [Request].
type Response struct {
	// Status is the HTTP status code. It is 0 if the simulated node wasn't running, or died during
	// the request.
	Status int
	// Header holds the response headers.
	Header http.Header
	// Body is the response body, without leading and trailing white space.
	Body string
}

// String returns the status and the body.
func (r Response) String() string { return strings.TrimSpace(fmt.Sprint(r.Status, " ", r.Body)) }

// Request passes an HTTP request directly to the node's handler, and returns the response when the
// handler has returned. target is a path such as "/accounts/ada". A body that begins with { or [ is
// sent as JSON, and any other as a form. In the simulator, call Request only from code that runs on
// the node, such as the handler passed to simtest.Call; a script uses [Simulation.Request].
func Request(ctx context.Context, n *troupe.Node, method, target, body string) Response {
	return request(ctx, n, nil, method, target, body)
}

func request(ctx context.Context, n *troupe.Node, header http.Header, method, target, body string) Response {
	// Cancel the context when the handler returns, as net/http does. Because this is a standard
	// context, those that handlers derive from it need no goroutine to propagate the cancellation.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w := httptest.NewRecorder()
	n.Handler().ServeHTTP(w, newRequest(ctx, header, method, target, body))
	return Response{Status: w.Code, Header: w.Header(), Body: strings.TrimSpace(w.Body.String())}
}

func newRequest(ctx context.Context, header http.Header, method, target, body string) *http.Request {
	if !strings.HasPrefix(target, "/") && !strings.Contains(target, "://") && target != "*" && method != http.MethodConnect {
		target = "/" + target
	}
	target = strings.ReplaceAll(target, " ", "%20") // as an HTTP client does
	r := httptest.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	switch text := strings.TrimSpace(body); {
	case strings.HasPrefix(text, "{") || strings.HasPrefix(text, "["):
		r.Header.Set("Content-Type", "application/json")
	case text != "":
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	maps.Copy(r.Header, header.Clone())
	return r
}
