package troupe

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
)

// Adopt ties an HTTP server of the program to the node. Call it during or after setup, when the server has its fields and
// before it serves. The program keeps its listener, routes and timeouts, and calls Serve or ListenAndServe itself.
//
// Whatever stops the node, the node first reports that it isn't ready, then drains the server as [HTTPSettings] describes and
// shuts it down, and only then leaves the cluster. So the program calls [Node.Stop] in place of the server's Shutdown. The server's
// Serve returns [http.ErrServerClosed] while requests are still being answered: don't let main return before Stop has.
// Shards move after the server has ended. If an operator has asked the node to leave, they move at once, and requests follow them.
//
// Requests are treated as by [Node.Serve]: HTTPSettings.RequestsMax applies, streams and WebSockets end when the node stops, and
// [Statuses.Respond] writes to the node's log. So does the server, unless it has an ErrorLog. Connections aren't limited.
// A node may adopt several servers, which share the limit.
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
	sys.Stopped().Notify(adopted.Close) // phases can be skipped
	if err := n.drainAtStop(adopted); err != nil {
		return fmt.Errorf("Adopt: %w", err)
	}
	return nil
}
