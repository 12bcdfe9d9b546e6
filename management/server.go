package management

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
)

// Server is a node's HTTP management server. Create one with [Start].
type Server struct {
	http       *http.Server
	listener   net.Listener
	socket     *socket // Unix socket listener; nil if Config.Socket is empty
	advertised string  // the address by which clients reach the server
}

// Start starts a management server for cl on its own port. The server runs until the actor system
// stops, so health can still be checked while the node leaves the cluster. Its limits on
// connections and concurrent requests are derived from the process's memory and file descriptor
// limits. Health probes are never refused.
func Start(cl *cluster.Cluster, cfg Config) (*Server, error) {
	s, err := start(cl, cfg)
	if err != nil {
		return nil, fmt.Errorf("start management: %w", err)
	}
	return s, nil
}

func start(cl *cluster.Cluster, cfg Config) (*Server, error) {
	handler, err := Handler(cl, cfg)
	if err != nil {
		return nil, err
	}
	if b := bootstrap.Of(cl); b != nil && b.Addr() == "" && (b.Scheme() == "https") != (cfg.TLS != nil) {
		return nil, fmt.Errorf("the cluster's bootstrap asks other nodes over %s, but their management servers would use a different protocol: "+
			"set both cluster.bootstrap.tls and management.tls, or neither", b.Scheme())
	}
	l, err := net.Listen("tcp", cfg.listen())
	if err != nil {
		return nil, fmt.Errorf("%w; choose another address with management.listen", httpserver.ListenError{Cause: err})
	}
	port := newPort(cl.System(), cfg)
	s := &Server{listener: l, advertised: cmp.Or(cfg.Advertise, l.Addr().String()), http: &http.Server{
		Handler: limited(port, handler), TLSConfig: cfg.TLS.Clone(), ConnContext: markSocket,
		ErrorLog:          slog.NewLogLogger(cl.System().Slog().Handler(), slog.LevelWarn),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10,
	}}
	name := "the management at " + s.Addr()
	certificate.Watch(cl.System(), name, cfg.TLS)
	s.http.RegisterOnShutdown(func() {
		certificate.Forget(cl.System(), name)
		component.Remove[dashboardAddress](cl.System(), name)
	})
	gated := port.Guard(s.http).Listener(l)
	if err := component.Put(cl.System(), portName, port); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	if cfg.Socket != "" {
		if s.socket, err = listenAt(cfg.Socket); err != nil {
			return nil, errors.Join(err, l.Close())
		}
		// The first of Serve and ServeTLS to run sets up HTTP/2 for both, but Serve does so only if the
		// TLS configuration names it. Otherwise the port could offer HTTP/2 without serving it.
		if c := s.http.TLSConfig; c != nil && !slices.Contains(c.NextProtos, "h2") {
			c.NextProtos = append(slices.Clip(c.NextProtos), "h2")
		}
		go s.serve(cl, func() error { return s.http.Serve(s.socket) })
	}
	go s.serve(cl, func() error {
		if cfg.TLS != nil {
			return s.http.ServeTLS(gated, "", "")
		}
		return s.http.Serve(gated)
	})
	err = cl.System().OnStop(actor.PhaseActorSystemTerminate, "stop management", func(context.Context) error { return s.Close() })
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if cfg.Token != "" { // without a token, the dashboard is empty
		if err := component.Put(cl.System(), name, dashboardAddress{s.advertised, cfg.TLS != nil}); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	cl.System().Log().Info().Str("address", s.Addr()).Str("known as", s.advertised).Bool("writes", cfg.Writes).Msg("management is served")
	if ip := l.Addr().(*net.TCPAddr).IP; cfg.Token != "" && cfg.TLS == nil && !ip.IsLoopback() {
		cl.System().Log().Warn().Msg("other machines reach the management, and clients send it their token unencrypted; set management.tls, " +
			"or choose a loopback address for management.listen")
	}
	return s, nil
}

const portName = "management"

// newPort returns the limiter for the management port's connections and requests. It doesn't refuse
// requests when memory is low, because operators need the server to diagnose that condition.
func newPort(sys *actor.System, cfg Config) (port *httpserver.Port) {
	return httpserver.NewPort(httpserver.PortConfig{
		Name: portName, Limits: httpserver.ResourcesOf(sys.Memory().Limit()).Auxiliary(cfg.eventsMax()), Random: sys.Rand("management/http"),
		Refuse: func(w http.ResponseWriter, r *http.Request, _ httpserver.Refusal) {
			w.Header().Set("Retry-After", port.RetryAfter())
			writeError(w, r, http.StatusServiceUnavailable, "too many requests are open; this request had no effect, and may be repeated")
		},
	})
}

// limited wraps handler with the request limits of port. Requests through the Unix socket are
// exempt, so that the socket still works while the TCP port is flooded.
func limited(port *httpserver.Port, handler http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if cameBySocket(r) {
			handler.ServeHTTP(w, r)
		} else {
			port.Serve(w, r, handler)
		}
	})
}

// serve runs the given accept loop, and logs its error unless the server was closed normally.
func (s *Server) serve(cl *cluster.Cluster, serve func() error) {
	if err := serve(); !errors.Is(err, http.ErrServerClosed) {
		cl.System().Log().Error().Err(err).Msg("management isn't served any more")
	}
}

// Addr returns the address on which the server listens.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Advertised returns the address at which clients and other nodes reach the server:
// [Config.Advertise] if it is set, and otherwise the listening address. Use this address when you
// register the node with service discovery.
func (s *Server) Advertised() string { return s.advertised }

// closeTimeout is how long Server.Close waits for requests in progress.
const closeTimeout = time.Second

// Close stops the server. It waits up to one second for requests in progress. Further calls do
// nothing.
func (s *Server) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	err := s.http.Shutdown(ctx)
	if err != nil {
		err = s.http.Close()
	}
	if s.socket != nil {
		err = errors.Join(err, s.socket.remove())
	}
	return err
}
