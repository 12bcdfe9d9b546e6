package service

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
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/base/concurrent"
	"github.com/troupe-go/troupe/internal/base/ending"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
)

// Web runs the HTTP API of a node: the node's own server, the servers that it has adopted, and the
// limits that they share.
type Web struct {
	cluster  *cluster.Cluster
	sys      *actor.System
	life     *Lifecycle
	settings *HTTPSettings
	// respond writes the response for an error that no function in refusers has answered.
	respond func(http.ResponseWriter, *http.Request, error)

	handler http.Handler // the node's HTTP API; nil until Serve is called
	// port enforces the limits that all HTTP servers of the node share. It is nil until the first
	// call of Serve or Adopt.
	port *httpserver.Port
	// unavailable logs the requests that fail with the status 503.
	unavailable *unavailableLog
	// portMu guards refusers, and the lazy creation of port.
	portMu    sync.Mutex
	refusers  []func(http.ResponseWriter, *http.Request, error) bool // added by OnOverload
	configure []func(*http.Server)
	server    concurrent.Pointer[httpserver.Server] // the node's own HTTP server; nil unless it has started
}

// NewWeb returns a Web that serves nothing yet. It keeps the pointer h, because the setup function
// may still change those settings. respond writes the response to a request beyond a limit.
func NewWeb(cl *cluster.Cluster, life *Lifecycle, h *HTTPSettings, respond func(http.ResponseWriter, *http.Request, error)) *Web {
	unavailable := &unavailableLog{sys: cl.System(), routes: map[string]unloggedRequests{}}
	return &Web{cluster: cl, sys: cl.System(), life: life, settings: h, respond: respond, unavailable: unavailable}
}

// Serve records the handler that [Web.Listen] will serve; see troupe.Node.Serve.
func (web *Web) Serve(handler http.Handler, configure ...func(server *http.Server)) error {
	switch {
	case web.life.setupDone:
		return fmt.Errorf("Serve: %w", errSetupDone)
	case handler == nil:
		return errors.New("Serve: the handler is nil")
	case slices.ContainsFunc(configure, func(f func(*http.Server)) bool { return f == nil }):
		return errors.New("Serve: a function that configures the server is nil")
	case web.handler != nil:
		return errors.New("Serve: the node has a handler already; combine both in one http.ServeMux")
	}
	api, err := web.wrap(handler)
	if err != nil {
		return fmt.Errorf("Serve: %w", err)
	}
	web.handler, web.configure = api, configure
	return nil
}

// Adopt applies the node's limits and shutdown to a server of the program; see troupe.Node.Adopt.
func (web *Web) Adopt(server *http.Server) error {
	handler := server.Handler
	if handler == nil {
		handler = http.DefaultServeMux
	}
	api, err := web.wrap(handler)
	if err != nil {
		return fmt.Errorf("Adopt: %w", err)
	}
	server.Handler = api
	if server.ErrorLog == nil {
		server.ErrorLog = web.serverLog()
	}
	certificate.Watch(web.sys, strings.TrimSpace("the program's HTTP server "+server.Addr), server.TLSConfig)
	adopted := httpserver.Adopt(server)
	web.sys.Stopped().Notify(adopted.Close) // in case the shutdown skips the draining phase
	if err := web.drainAtStop(adopted); err != nil {
		return fmt.Errorf("Adopt: %w", err)
	}
	return nil
}

// OnOverload adds a function that may answer the requests beyond a limit; see
// troupe.Node.OnHTTPOverload.
func (web *Web) OnOverload(respond func(w http.ResponseWriter, r *http.Request, err error) bool) {
	web.portMu.Lock()
	defer web.portMu.Unlock()
	if respond != nil {
		web.refusers = append(web.refusers, respond)
	}
}

// wrap adds the node's middleware to handler, for both Serve and Adopt. The middleware enforces the
// request limits, stores the node in the request's context, and treats requests for server-sent
// events as streams.
func (web *Web) wrap(handler http.Handler) (http.Handler, error) {
	port, err := web.sharedPort()
	if err != nil {
		return nil, err
	}
	stream := web.Stream(handler.ServeHTTP)
	withinLimits := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Accept"), "text/event-stream") && r.Method == http.MethodGet {
			stream(w, r)
		} else {
			handler.ServeHTTP(w, r)
		}
	})
	served := &servedAPI{web, handler}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if outer := apiOf(r); outer != nil && outer.web == web { // already counted: an adopted server routes to Node.Handler
			handler.ServeHTTP(w, r)
			return
		}
		port.Serve(w, r.WithContext(context.WithValue(r.Context(), apiKey{}, served)), withinLimits)
	}), nil
}

// sharedPort returns the Port that counts and limits the requests of all the node's HTTP servers.
// The first call creates it.
func (web *Web) sharedPort() (*httpserver.Port, error) {
	web.portMu.Lock()
	defer web.portMu.Unlock()
	if web.port == nil {
		web.port = web.newPort()
	}
	return web.port, component.Put(web.sys, portName, web.port)
}

const portName = "service"

func (web *Web) newPort() *httpserver.Port {
	h, memory := web.settings, web.sys.Memory()
	chosen := httpserver.Limits{Connections: h.ConnectionsMax, Requests: h.RequestsMax}
	cfg := httpserver.PortConfig{
		Name: portName, Limits: httpserver.ResourcesOf(memory.Limit()).Service(chosen), Memory: memory, Random: web.sys.Rand("http"),
		Refuse:  web.refuseRequest,
		Callers: &access.System(web.sys).Account.Callers,
	}
	// The clock lets the port stop counting long-running requests. Only the default limit does
	// that, because an explicit limit may protect something other than memory.
	if h.RequestsMax <= 0 {
		cfg.Now = web.sys.Clock().Now
	}
	return httpserver.NewPort(cfg)
}

// refuseRequest answers and logs a request that exceeds a limit of the HTTP port.
func (web *Web) refuseRequest(w http.ResponseWriter, r *http.Request, why httpserver.Refusal) {
	// The request hasn't been routed, so look up its pattern for the log. A function of
	// OnHTTPOverload may set the pattern too, which is why the request is logged last.
	if mux, ok := apiOf(r).handler.(*http.ServeMux); ok && r.Pattern == "" {
		_, r.Pattern = mux.Handler(r)
	}
	defer web.unavailable.add(r, "the HTTP port is at its limit for "+why.String())
	web.portMu.Lock()
	refusers := web.refusers
	web.portMu.Unlock()
	for _, respond := range refusers {
		if respond(w, r, errPortFull) {
			return
		}
	}
	web.respond(w, r, errPortFull)
}

var errPortFull = fmt.Errorf("the HTTP port is at a limit: %w", actor.ErrOverloaded)

// servedAPI is a handler that was passed to Serve or Adopt, with its node's Web.
type servedAPI struct {
	web     *Web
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

// Stream wraps a handler so that it ends when the node begins to stop; see troupe.Node.Stream.
func (web *Web) Stream(handler http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !httpserver.BeginStream(w, r) {
			return
		}
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		var mu sync.Mutex // keeps the callback from using w after the handler returns
		returned := false
		stop := ending.AfterFunc(web.life.ctx, func() {
			mu.Lock()
			defer mu.Unlock()
			if !returned { // cancelling ctx doesn't interrupt a blocked write
				deadline := web.sys.Clock().Now().Add(min(streamGrace, web.settings.grace()/2))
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

// Handler returns the handler of Serve with the node's middleware, or else one that answers 404.
func (web *Web) Handler() http.Handler {
	if web.handler == nil {
		return http.NotFoundHandler()
	}
	return web.handler
}

// Addr returns the address of the node's own server, or "" if that hasn't started.
func (web *Web) Addr() string {
	if server := concurrent.Load(&web.server); server != nil {
		return server.Addr().String()
	}
	return ""
}

// Listen starts the node's HTTP server, and arranges for it to be drained when the node stops.
// It does nothing if Serve wasn't called or HTTP.Listen is "none".
func (web *Web) Listen() error {
	h := web.settings
	if web.handler == nil || h.listen() == none {
		return nil
	}
	cfg := &http.Server{
		Addr: h.listen(), Handler: web.handler, TLSConfig: h.TLS.Clone(), ErrorLog: web.serverLog(),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: time.Minute, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
	}
	for _, configure := range web.configure {
		configure(cfg)
	}
	scheme := "http://"
	if cfg.TLSConfig != nil {
		scheme = "https://"
	}
	certificate.Watch(web.sys, "the HTTP server", cfg.TLSConfig)
	server, err := httpserver.Start(cfg, web.port, web.life.Fail)
	if err != nil {
		return fmt.Errorf("serve HTTP: %w; choose another address with -http", err)
	}
	concurrent.Store(&web.server, server)
	web.sys.Log().Info().Str("url", scheme+server.Addr().String()).Msg("HTTP is served")
	return web.drainAtStop(server)
}

// drainAtStop registers a stop task that drains server and shuts it down when the node stops.
func (web *Web) drainAtStop(server *httpserver.Server) error {
	return web.sys.OnStop(actor.PhaseServiceUnbind, "stop HTTP", func(ctx context.Context) error {
		drain, grace := web.StopTimes(server.IsLocal())
		web.life.Fail(server.Shutdown(ctx, drain, grace))
		return nil
	})
}

// StopTimes returns how long a port of a stopping node keeps accepting, and how long it then waits
// for its handlers. local reports that no other machine can reach the port.
func (web *Web) StopTimes(local bool) (drain, grace time.Duration) {
	h := web.settings
	if web.cluster.Err() != nil || !web.cluster.Up().IsOpen() {
		return 0, h.grace() // a node that is out of its cluster can't answer, and must stop its entities soon
	}
	return h.drain(local), h.grace()
}

// Close closes the node's HTTP server at once. It is needed if the start has failed, or if the
// shutdown has skipped the phase that drains the server.
func (web *Web) Close() {
	if server := concurrent.Load(&web.server); server != nil {
		server.Close()
	}
	web.unavailable.flush() // the process may exit next
}

func (web *Web) serverLog() *log.Logger {
	return slog.NewLogLogger(web.sys.Slog().Handler(), slog.LevelWarn)
}

// FlushLog logs the failed requests that have only been counted so far. A stopping node calls it,
// because the next summary may be due after the stop.
func (web *Web) FlushLog() { web.unavailable.flush() }

// LogFailure logs that r has failed with err and the given status. It uses the log of the node that
// has received r, or [slog.Default] if r didn't arrive through a node.
func LogFailure(r *http.Request, status int, err error) {
	logger := slog.Default()
	if api := apiOf(r); api != nil {
		web := api.web
		logger = web.sys.Slog()
		// Every stop interrupts the open streams, and refuseRequest logs errPortFull itself.
		interrupted := web.life.ctx.Err() != nil && (errors.Is(err, actor.ErrStopped) || errors.Is(err, context.Canceled))
		if status == http.StatusServiceUnavailable && !interrupted && !errors.Is(err, errPortFull) {
			web.unavailable.add(r, err.Error())
		}
	}
	level := slog.LevelDebug // a line for each request would flood the log during an outage
	if status == http.StatusInternalServerError {
		level = slog.LevelError
	}
	logger.Log(r.Context(), level, "a request has failed", "route", r.Pattern, "status", status, "error", err)
}

// RetryAfter returns the value of the header Retry-After for a response to r.
func RetryAfter(r *http.Request) string {
	var port *httpserver.Port // a nil Port has a default
	if api := apiOf(r); api != nil {
		port = api.web.port
	}
	return port.RetryAfter()
}
