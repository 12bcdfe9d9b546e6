package troupe

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/base/opaque"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/local/access"
	"github.com/troupe-go/troupe/internal/local/started"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
)

type web struct {
	handler   http.Handler     // nil: setup hasn't called Serve
	port      *httpserver.Port // of all servers of the node; nil until the first has a handler
	portMu    sync.Mutex       // held while port is made
	configure []func(*http.Server)
	server    opaque.Pointer[httpserver.Server] // nil: no port is open
}

// Serve makes handler the node's HTTP API. The port opens when setup has returned; until the node is
// Up, asks wait for their timeout at most. When the node stops, it first reports that it isn't ready,
// then drains its connections as [HTTPSettings] describes, and only then hands over its shards.
//
// WebSockets are drained too. After [HTTPSettings].Drain, the context of their request ends, and a second later their reads
// fail. The node then waits up to Grace for the handlers to say goodbye and close their connections.
//
// A program that runs its own server calls [Node.Adopt] instead.
//
// The server limits request headers to 5 s and 64 KiB, whole requests to a minute, and idle
// connections to two minutes. configure may change these and other fields of the server. [HTTPSettings]
// limit connections and open requests. A request beyond a limit is answered like [actor.ErrOverloaded], unless it
// is a probe: a GET of /ready, /alive, /startup, /health, /healthz, /livez or /readyz, or the health check of gRPC.
func (n *Node) Serve(handler http.Handler, configure ...func(server *http.Server)) error {
	switch {
	case n.sealed:
		return fmt.Errorf("Serve: %w", errSealed)
	case handler == nil:
		return errors.New("Serve: the handler is nil")
	case n.web.handler != nil:
		return errors.New("Serve: the node has a handler already; combine both in one http.ServeMux")
	}
	api, err := n.wrap(handler)
	if err != nil {
		return fmt.Errorf("Serve: %w", err)
	}
	n.web.handler, n.web.configure = api, configure
	return nil
}

// wrap returns handler behind what a node does for each request, on its own server or on the program's.
func (n *Node) wrap(handler http.Handler) (http.Handler, error) {
	port, err := n.sharedPort()
	if err != nil {
		return nil, err
	}
	stream := n.Stream(handler.ServeHTTP)
	admitted := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Accept"), "text/event-stream") && r.Method == http.MethodGet {
			stream(w, r)
		} else {
			handler.ServeHTTP(w, r)
		}
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Context().Value(nodeKey{}) == n { // an adopted server has a route to Node.Handler
			handler.ServeHTTP(w, r)
			return
		}
		port.Serve(w, r.WithContext(context.WithValue(r.Context(), nodeKey{}, n)), admitted)
	}), nil
}

// sharedPort returns the port that counts the requests of all the node's servers.
func (n *Node) sharedPort() (*httpserver.Port, error) {
	n.web.portMu.Lock()
	defer n.web.portMu.Unlock()
	if n.web.port == nil {
		n.web.port = n.newPort()
	}
	return n.web.port, started.Put(n.System(), portName, n.web.port)
}

const portName = "service"

func (n *Node) newPort() *httpserver.Port {
	h, memory := n.settings.HTTP, n.System().Memory()
	chosen := httpserver.Limits{Connections: h.ConnectionsMax, Requests: h.RequestsMax}
	cfg := httpserver.PortConfig{
		Name: portName, Limits: httpserver.ResourcesOf(memory.Limit()).Service(chosen), Memory: memory, Random: n.System().Rand("http"),
		Refuse:  func(w http.ResponseWriter, r *http.Request) { Statuses{}.Respond(w, r, nil, errPortFull) },
		Callers: &access.System(n.System()).Account.Callers,
	}
	if h.RequestsMax <= 0 { // a chosen limit may protect something other than memory
		cfg.Now = n.System().Clock().Now
	}
	return httpserver.NewPort(cfg)
}

var errPortFull = fmt.Errorf("the HTTP port is at a limit: %w", actor.ErrOverloaded)

type nodeKey struct{}

// streamGrace is how long a stream may still write when the node stops.
const streamGrace = time.Second

// Stream marks a handler that runs until its client disconnects, such as one for server-sent events.
// The context of its request also ends when the node begins to stop, and a second later its writes fail,
// so that the handler doesn't delay the shutdown. GET requests that accept text/event-stream are treated so on every route.
// Streams have a limit of their own; see [HTTPSettings].RequestsMax.
func (n *Node) Stream(handler http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !httpserver.AdmitStream(w, r) {
			return
		}
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		var mu sync.Mutex // w must not be used after the handler has returned
		returned := false
		stop := ending.AfterFunc(n.life, func() {
			mu.Lock()
			defer mu.Unlock()
			if !returned { // a write to a client that has stopped reading doesn't notice ctx
				deadline := n.System().Clock().Now().Add(min(streamGrace, n.settings.HTTP.grace()/2))
				_ = http.NewResponseController(w).SetWriteDeadline(deadline) // not every writer has deadlines
			}
			cancel(actor.ErrStopped)
		})
		defer func() {
			stop()
			mu.Lock()
			defer mu.Unlock()
			returned = true
		}()
		handler(w, r.WithContext(ctx))
	}
}

// Handler returns the HTTP API that setup has passed to [Node.Serve]. Without one, every request gets
// the status 404.
func (n *Node) Handler() http.Handler {
	if n.web.handler == nil {
		return http.NotFoundHandler()
	}
	return n.web.handler
}

// HTTPAddr returns the address on which the node serves HTTP, or "" if it has no such port. The
// address is known once the node is Up.
func (n *Node) HTTPAddr() string {
	if server := opaque.Load(&n.web.server); server != nil {
		return server.Addr().String()
	}
	return ""
}

// listenHTTP opens the port, and ties the server to the node's shutdown.
func (n *Node) listenHTTP() error {
	h := n.settings.HTTP
	if n.web.handler == nil || h.listen() == None {
		return nil
	}
	cfg := &http.Server{
		Addr: h.listen(), Handler: n.web.handler, TLSConfig: h.TLS.Clone(), ErrorLog: n.serverLog(),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: time.Minute, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
	}
	for _, configure := range n.web.configure {
		configure(cfg)
	}
	scheme := "http://"
	if cfg.TLSConfig != nil {
		scheme = "https://"
	}
	certificate.Watch(n.System(), "the HTTP server", cfg.TLSConfig)
	server, err := httpserver.Start(cfg, n.web.port, n.fail)
	if err != nil {
		return fmt.Errorf("serve HTTP: %w; choose another address with -http", err)
	}
	opaque.Store(&n.web.server, server)
	n.System().Log().Info().Str("url", scheme+server.Addr().String()).Msg("HTTP is served")
	return n.drainAtStop(server)
}

// drainAtStop makes the shutdown of server a part of the node's shutdown.
func (n *Node) drainAtStop(server *httpserver.Server) error {
	h := n.settings.HTTP
	return n.System().OnStop(actor.PhaseServiceUnbind, "stop HTTP", func(ctx context.Context) error {
		drain := h.drain(server.IsLocal())
		if n.cluster.Err() != nil || !n.cluster.Up().IsOpen() {
			drain = 0 // a node that is out of its cluster can't answer, and must stop its entities soon
		}
		n.fail(server.Shutdown(ctx, drain, h.grace()))
		return nil
	})
}

// closeHTTP closes the port if the shutdown has skipped its phase.
func (n *Node) closeHTTP() {
	if server := opaque.Load(&n.web.server); server != nil {
		server.Close()
	}
}

func (n *Node) serverLog() *log.Logger { return slog.NewLogLogger(n.Log().Handler(), slog.LevelWarn) }
