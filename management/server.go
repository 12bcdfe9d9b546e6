package management

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/local/started"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
)

// Server serves the management of a node. Make one with [Start].
type Server struct {
	http       *http.Server
	listener   net.Listener
	socket     *socket // nil: there is none
	advertised string  // the address by which clients reach the server
}

// Start serves on a separate port until the system stops. The server outlives the node's
// membership in the cluster, so health can be checked while the node leaves. The server limits its
// connections and open requests by the memory and descriptor limits of the process, and never refuses a probe.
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
		return nil, fmt.Errorf("the cluster's Bootstrap asks other nodes over %s, and they would answer with the other: "+
			"set TLS in both configurations, or in none", b.Scheme())
	}
	l, err := net.Listen("tcp", cfg.listen())
	if err != nil {
		return nil, fmt.Errorf("%w; choose another address with Listen", err)
	}
	port := newPort(cl.System(), cfg)
	s := &Server{listener: l, advertised: cmp.Or(cfg.Advertise, l.Addr().String()), http: &http.Server{
		Handler: limited(port, handler), TLSConfig: cfg.TLS.Clone(), ConnContext: markSocket,
		ErrorLog:          slog.NewLogLogger(cl.System().Slog().Handler(), slog.LevelWarn),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10,
	}}
	component := "the management at " + s.Addr()
	certificate.Watch(cl.System(), component, cfg.TLS)
	s.http.RegisterOnShutdown(func() { certificate.Forget(cl.System(), component) })
	gated := port.Guard(s.http).Listener(l)
	if err := started.Put(cl.System(), portName, port); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	if cfg.Socket != "" {
		if s.socket, err = listenAt(cfg.Socket); err != nil {
			return nil, errors.Join(err, l.Close())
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
	cl.System().Log().Info().Str("address", s.Addr()).Str("known as", s.advertised).Bool("writes", cfg.Writes).Msg("management is served")
	if ip := l.Addr().(*net.TCPAddr).IP; cfg.Token != "" && cfg.TLS == nil && !ip.IsLoopback() {
		cl.System().Log().Warn().Msg("other machines reach the management, and clients send it their token unencrypted; set TLS, " +
			"or Listen on the loopback interface")
	}
	return s, nil
}

const portName = "management"

// newPort returns the limits of the port. They ignore a shortage of memory, which an operator must be able to examine.
func newPort(sys *actor.System, cfg Config) (port *httpserver.Port) {
	return httpserver.NewPort(httpserver.PortConfig{
		Name: portName, Limits: httpserver.ResourcesOf(sys.Memory().Limit()).Auxiliary(cfg.eventsMax()), Random: sys.Rand("management/http"),
		Refuse: func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Retry-After", port.RetryAfter())
			writeError(w, r, http.StatusServiceUnavailable, "too many requests are open; this request had no effect, and may be repeated")
		},
	})
}

// limited applies the limits of the port, except to the socket, which must work while the port is flooded.
func limited(port *httpserver.Port, handler http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if cameBySocket(r) {
			handler.ServeHTTP(w, r)
		} else {
			port.Serve(w, r, handler)
		}
	})
}

// serve serves until the server closes. It logs any other error.
func (s *Server) serve(cl *cluster.Cluster, serve func() error) {
	if err := serve(); !errors.Is(err, http.ErrServerClosed) {
		cl.System().Log().Error().Err(err).Msg("management isn't served any more")
	}
}

// Addr returns the address on which the server listens.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// Advertised returns the address by which others reach the server: Config.Advertise, or else that
// on which it listens. Register it where nodes look for their cluster.
func (s *Server) Advertised() string { return s.advertised }

// closeTimeout is how long pending answers may take when the server closes.
const closeTimeout = time.Second

// Close stops the server. It waits for pending answers, for one second at most. Closing it
// again does nothing.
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
