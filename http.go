package troupe

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
)

// web holds the state of a node's HTTP API.
type web struct {
	handler http.Handler // the node's HTTP API; nil until Serve is called
	// port enforces the limits that all HTTP servers of the node share. It is nil until the first
	// call of Serve or Adopt.
	port *httpserver.Port
	// unavailable logs the requests that fail with the status 503.
	unavailable *unavailableLog
	// portMu guards refusers, and the lazy creation of port.
	portMu    sync.Mutex
	refusers  []func(http.ResponseWriter, *http.Request, error) bool // added by OnHTTPOverload
	configure []func(*http.Server)
	server    concurrent.Pointer[httpserver.Server] // the node's own HTTP server; nil unless it has started
}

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
	switch {
	case n.setupDone:
		return fmt.Errorf("Serve: %w", errSetupDone)
	case handler == nil:
		return errors.New("Serve: the handler is nil")
	case slices.ContainsFunc(configure, func(f func(*http.Server)) bool { return f == nil }):
		return errors.New("Serve: a function that configures the server is nil")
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

// wrap adds the node's middleware to handler, for both Serve and Adopt. The middleware enforces the
// request limits, stores the node in the request's context, and treats requests for server-sent
// events as streams.
func (n *Node) wrap(handler http.Handler) (http.Handler, error) {
	port, err := n.sharedPort()
	if err != nil {
		return nil, err
	}
	stream := n.Stream(handler.ServeHTTP)
	withinLimits := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Accept"), "text/event-stream") && r.Method == http.MethodGet {
			stream(w, r)
		} else {
			handler.ServeHTTP(w, r)
		}
	})
	served := &servedAPI{n, handler}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if outer := apiOf(r); outer != nil && outer.node == n { // already counted: an adopted server routes to Node.Handler
			handler.ServeHTTP(w, r)
			return
		}
		port.Serve(w, r.WithContext(context.WithValue(r.Context(), apiKey{}, served)), withinLimits)
	}), nil
}

// sharedPort returns the Port that counts and limits the requests of all the node's HTTP servers.
// The first call creates it.
func (n *Node) sharedPort() (*httpserver.Port, error) {
	n.web.portMu.Lock()
	defer n.web.portMu.Unlock()
	if n.web.port == nil {
		n.web.port = n.newPort()
	}
	return n.web.port, component.Put(n.System(), portName, n.web.port)
}

const portName = "service"

func (n *Node) newPort() *httpserver.Port {
	h, memory := n.settings.HTTP, n.System().Memory()
	chosen := httpserver.Limits{Connections: h.ConnectionsMax, Requests: h.RequestsMax}
	cfg := httpserver.PortConfig{
		Name: portName, Limits: httpserver.ResourcesOf(memory.Limit()).Service(chosen), Memory: memory, Random: n.System().Rand("http"),
		Refuse:  n.refuseRequest,
		Callers: &access.System(n.System()).Account.Callers,
	}
	// The clock lets the port stop counting long-running requests. Only the default limit does
	// that, because an explicit limit may protect something other than memory.
	if h.RequestsMax <= 0 {
		cfg.Now = n.System().Clock().Now
	}
	return httpserver.NewPort(cfg)
}

// OnHTTPOverload lets an API answer in its own format when a request exceeds a limit of
// [HTTPSettings]. Such a request reaches no handler or middleware, and by default receives one line
// of text. The node instead calls respond with an error for [Statuses.Explain].
//
// respond must be quick, and must not read the body. If the request isn't for its API, it writes
// nothing and returns false, and the node tries the function that was added next.
func (n *Node) OnHTTPOverload(respond func(w http.ResponseWriter, r *http.Request, err error) bool) {
	n.web.portMu.Lock()
	defer n.web.portMu.Unlock()
	if respond != nil {
		n.web.refusers = append(n.web.refusers, respond)
	}
}

// refuseRequest answers and logs a request that exceeds a limit of the HTTP port.
func (n *Node) refuseRequest(w http.ResponseWriter, r *http.Request, why httpserver.Refusal) {
	// The request hasn't been routed, so look up its pattern for the log. A function of
	// OnHTTPOverload may set the pattern too, which is why the request is logged last.
	if mux, ok := apiOf(r).handler.(*http.ServeMux); ok && r.Pattern == "" {
		_, r.Pattern = mux.Handler(r)
	}
	defer n.web.unavailable.add(r, "the HTTP port is at its limit for "+why.String())
	n.web.portMu.Lock()
	refusers := n.web.refusers
	n.web.portMu.Unlock()
	for _, respond := range refusers {
		if respond(w, r, errPortFull) {
			return
		}
	}
	Statuses{}.Respond(w, r, nil, errPortFull)
}

var errPortFull = fmt.Errorf("the HTTP port is at a limit: %w", actor.ErrOverloaded)

// servedAPI is a handler that was passed to Serve or Adopt, with its node.
type servedAPI struct {
	node    *Node
	handler http.Handler
}

// apiKey is the context key for the *servedAPI that has received a request.
type apiKey struct{}

// apiOf returns the API that has received r, or nil if r didn't arrive through a node.
func apiOf(r *http.Request) *servedAPI {
	api, _ := r.Context().Value(apiKey{}).(*servedAPI)
	return api
}

// streamGrace is the longest time for which a streaming handler may continue to write after the
// node has begun to stop. Half of HTTPSettings.Grace applies instead if that is shorter.
const streamGrace = time.Second

// Stream wraps a handler that runs until its client disconnects, such as one for server-sent
// events, so that it doesn't delay the shutdown. When the node begins to stop, the request's
// context is cancelled, and a second later the handler's writes fail. GET requests that accept
// text/event-stream are wrapped automatically on every route. Streams are limited separately from
// other requests; see [HTTPSettings].RequestsMax.
func (n *Node) Stream(handler http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !httpserver.BeginStream(w, r) {
			return
		}
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		var mu sync.Mutex // keeps the callback from using w after the handler returns
		returned := false
		stop := ending.AfterFunc(n.life, func() {
			mu.Lock()
			defer mu.Unlock()
			if !returned { // cancelling ctx doesn't interrupt a blocked write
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

// Handler returns the HTTP API that was passed to [Node.Serve]. If Serve wasn't called, it returns
// a handler that answers every request with the status 404.
func (n *Node) Handler() http.Handler {
	if n.web.handler == nil {
		return http.NotFoundHandler()
	}
	return n.web.handler
}

// HTTPAddr returns the address on which the node serves HTTP, or "" if it has no such port. The
// address is known once the node is Up.
func (n *Node) HTTPAddr() string {
	if server := concurrent.Load(&n.web.server); server != nil {
		return server.Addr().String()
	}
	return ""
}

// listenHTTP starts the node's HTTP server, and arranges for it to be drained when the node stops.
// It does nothing if Serve wasn't called or HTTP.Listen is None.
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
	concurrent.Store(&n.web.server, server)
	n.System().Log().Info().Str("url", scheme+server.Addr().String()).Msg("HTTP is served")
	return n.drainAtStop(server)
}

// drainAtStop registers a stop task that drains server and shuts it down when the node stops.
func (n *Node) drainAtStop(server *httpserver.Server) error {
	return n.System().OnStop(actor.PhaseServiceUnbind, "stop HTTP", func(ctx context.Context) error {
		drain, grace := n.stopTimes(server.IsLocal())
		n.fail(server.Shutdown(ctx, drain, grace))
		return nil
	})
}

// stopTimes returns how long a port of a stopping node keeps accepting, and how long it then waits
// for its handlers. local reports that no other machine can reach the port.
func (n *Node) stopTimes(local bool) (drain, grace time.Duration) {
	h := n.settings.HTTP
	if n.cluster.Err() != nil || !n.cluster.Up().IsOpen() {
		return 0, h.grace() // a node that is out of its cluster can't answer, and must stop its entities soon
	}
	return h.drain(local), h.grace()
}

// closeHTTP closes the node's HTTP server at once. It is needed if the start has failed, or if the
// shutdown has skipped the phase that drains the server.
func (n *Node) closeHTTP() {
	if server := concurrent.Load(&n.web.server); server != nil {
		server.Close()
	}
	n.web.unavailable.flush() // the process may exit next
}

func (n *Node) serverLog() *log.Logger { return slog.NewLogLogger(n.Log().Handler(), slog.LevelWarn) }
