package troupe

import (
	"errors"
	"fmt"
	"net/http"
)

// Serve sets handler as the node's HTTP API. The port opens when the setup function has returned.
// Asks that the handler makes before the node is Up wait, at most until their timeout. When the
// node stops, it first reports that it isn't ready, then drains its connections as [HTTPSettings]
// describes, and only then hands off its shards.
//
// WebSockets and other hijacked connections stop like those of [Node.ServeConns]. After
// [HTTPSettings].Drain, their reads fail once the client is quiet, and at the latest after a quarter of
// Grace. Their request contexts are cancelled after three quarters, so that work in progress can
// finish. A handler that only writes should watch [Node.Context], or it delays the stop until then.
//
// A program that runs its own server calls [Node.Adopt] instead.
//
// The server limits request headers to 5 s and 64 KiB, whole requests to a minute, and idle
// connections to two minutes. The configure functions may change these and other fields of the
// server. [HTTPSettings] limits the number of connections and of requests in progress. A request
// beyond a limit receives the status 503, as for [actor.ErrOverloaded]. Health probes are exempt: a
// GET of /ready, /alive, /startup, /health, /healthz, /livez or /readyz, or the gRPC health check.
func (n *Node) Serve(handler http.Handler, configure ...func(server *http.Server)) error {
	return n.web.Serve(handler, configure...)
}

// Adopt makes the node manage the request limits and the shutdown of an HTTP server that the
// program runs itself. Call it during or after setup, once the server's fields are set and before
// the server starts serving. The program keeps its listener, routes and timeouts, and calls Serve
// or ListenAndServe itself.
//
// When the node stops for any reason, it first reports that it isn't ready, then drains the server
// as [HTTPSettings] describes and shuts it down, and only then leaves the cluster. The program
// therefore calls [Node.Stop] instead of the server's Shutdown. The server's Serve returns
// [http.ErrServerClosed] while requests are still being answered, so don't let main return before
// Stop has returned. Shards normally move after the server has shut down. If an operator has asked
// the node to leave, the shards move at once, and requests are routed to their new hosts.
//
// Requests are treated as with [Node.Serve]: HTTPSettings.RequestsMax applies, streams and
// WebSockets are closed when the node stops, and [Statuses.Respond] writes to the node's log. The
// server's own errors also go to the node's log, unless server.ErrorLog is set. The number of
// connections isn't limited. A node may adopt several servers, which share one request limit.
func (n *Node) Adopt(server *http.Server) error {
	switch {
	case server == nil:
		return errors.New("Adopt: the server is nil")
	case n.System().Stopping():
		return fmt.Errorf("Adopt: %w", n.Ready())
	}
	return n.web.Adopt(server)
}

// OnHTTPOverload lets an API answer in its own format when a request exceeds a limit of
// [HTTPSettings]. Such a request reaches no handler or middleware, and by default receives one line
// of text. The node instead calls respond with an error for [Statuses.Explain].
//
// respond must be quick, and must not read the body. If the request isn't for its API, it writes
// nothing and returns false, and the node tries the function that was added next.
func (n *Node) OnHTTPOverload(respond func(w http.ResponseWriter, r *http.Request, err error) bool) {
	n.web.OnOverload(respond)
}

// Stream wraps a handler that runs until its client disconnects, such as one for server-sent
// events, so that it doesn't delay the shutdown. When the node begins to stop, the request's
// context is cancelled, and a second later the handler's writes fail. GET requests that accept
// text/event-stream are wrapped automatically on every route. Streams are limited separately from
// other requests; see [HTTPSettings].RequestsMax.
func (n *Node) Stream(handler http.HandlerFunc) http.HandlerFunc {
	return n.web.Stream(handler)
}

// Handler returns the HTTP API that was passed to [Node.Serve]. If Serve wasn't called, it returns
// a handler that answers every request with the status 404.
func (n *Node) Handler() http.Handler {
	return n.web.Handler()
}

// HTTPAddr returns the address on which the node serves HTTP, or "" if it has no such port. The
// address is known once the node is Up.
func (n *Node) HTTPAddr() string {
	return n.web.Addr()
}
