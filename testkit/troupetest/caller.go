package troupetest

import (
	"context"
	"net/http"

	"github.com/troupe-go/troupe/testkit/simtest"
)

// Caller sends requests with additional headers to a [Node], also after the node has restarted.
type Caller struct {
	node   *Node
	header http.Header
}

// WithHeader returns a caller whose requests have a header, such as credentials or an
// Idempotency-Key.
//
//	ada := node.WithHeader("Authorization", "Bearer "+token)
//	response := ada.Request("POST", "/auctions/lamp/bids", `{"cents":30}`)
func (n *Node) WithHeader(name, value string) Caller { return Caller{node: n}.WithHeader(name, value) }

// WithHeader returns a copy of c with a further header, or with a new value for a header.
func (c Caller) WithHeader(name, value string) Caller {
	return Caller{c.node, withHeader(c.header, name, value)}
}

// Request is like [Node.Request], but adds the caller's headers.
func (c Caller) Request(method, target, body string) Response {
	return request(context.Background(), c.node.Node, c.header, method, target, body)
}

// SimulatedCaller sends requests with additional headers to the nodes of a [Simulation].
type SimulatedCaller struct {
	service *Simulation
	header  http.Header
}

// WithHeader is like [Node.WithHeader], for a simulated service.
func (s *Simulation) WithHeader(name, value string) SimulatedCaller {
	return SimulatedCaller{service: s}.WithHeader(name, value)
}

// WithHeader returns a copy of c with a further header, or with a new value for a header.
func (c SimulatedCaller) WithHeader(name, value string) SimulatedCaller {
	return SimulatedCaller{c.service, withHeader(c.header, name, value)}
}

// Request is like [Simulation.Request], but adds the caller's headers.
func (c SimulatedCaller) Request(node *simtest.Node, method, target, body string) Response {
	return c.service.request(node, c.header, method, target, body)
}

// Call is like [Simulation.Call], but adds the caller's headers to every attempt.
func (c SimulatedCaller) Call(client *simtest.Client, method, target, body string) (Response, error) {
	return c.service.call(client, c.header, method, target, body)
}

// withHeader returns a copy of header, which may be nil, in which name has the given value.
func withHeader(header http.Header, name, value string) http.Header {
	header = header.Clone()
	if header == nil {
		header = http.Header{}
	}
	header.Set(name, value)
	return header
}
