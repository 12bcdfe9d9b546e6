package troupe

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
)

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
	if server == nil {
		return errors.New("Adopt: the server is nil")
	}
	sys := n.System()
	if sys.Stopping() {
		return fmt.Errorf("Adopt: %w", n.Ready())
	}
	handler := server.Handler
	if handler == nil {
		handler = http.DefaultServeMux
	}
	api, err := n.wrap(handler)
	if err != nil {
		return fmt.Errorf("Adopt: %w", err)
	}
	server.Handler = api
	if server.ErrorLog == nil {
		server.ErrorLog = n.serverLog()
	}
	certificate.Watch(sys, strings.TrimSpace("the program's HTTP server "+server.Addr), server.TLSConfig)
	adopted := httpserver.Adopt(server)
	sys.Stopped().Notify(adopted.Close) // in case the shutdown skips the draining phase
	if err := n.drainAtStop(adopted); err != nil {
		return fmt.Errorf("Adopt: %w", err)
	}
	return nil
}
