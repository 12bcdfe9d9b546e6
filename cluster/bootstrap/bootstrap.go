package bootstrap

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/bootstrap/internal/core"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
	"github.com/troupe-go/troupe/internal/ops/platform"
)

const actorName = "bootstrap"

// Bootstrap brings a node into its cluster. The cluster makes one from the [Config] in
// cluster.Config, and [Of] returns it. It is also the HTTP handler that answers the
// questions of other nodes at [Path].
type Bootstrap struct {
	cl         *cluster.Cluster
	cfg        Config
	client     *http.Client
	discoverer actor.PID
	addr       string

	known   atomic.Pointer[[]string] // contact points to tell others about
	pending atomic.Pointer[pending]
}

// pending is why a node isn't in a cluster yet.
type pending struct{ why, seen string }

// ofNode is where a node keeps its Bootstrap.
type ofNode struct{ atomic.Pointer[Bootstrap] }

func slotOf(cl *cluster.Cluster) (*ofNode, error) {
	return actor.Extension(cl.System(), func(*actor.System) (*ofNode, error) { return new(ofNode), nil })
}

// Of returns the Bootstrap of a node, or nil if its cluster.Config has none or the search hasn't started.
func Of(cl *cluster.Cluster) *Bootstrap {
	n, err := slotOf(cl)
	if err != nil {
		return nil
	}
	return n.Load()
}

// Bootstrap starts to look for the cluster. The cluster calls it when the node starts.
// Others get answers until the system stops.
func (c Config) Bootstrap(cl *cluster.Cluster) (pending func() string, err error) {
	slot, err := slotOf(cl)
	if err != nil {
		return nil, err
	}
	b, err := start(cl, c)
	if err != nil {
		return nil, err
	}
	slot.Store(b)
	return b.Pending, nil
}

func start(cl *cluster.Cluster, cfg Config) (*Bootstrap, error) {
	cfg = cfg.withDefaults()
	b := &Bootstrap{cl: cl, cfg: cfg, client: &http.Client{Transport: cfg.Transport, CheckRedirect: platform.Stay}}
	b.known.Store(new([]string))
	b.pending.Store(&pending{"it has just started", "no contact points"})
	certificate.Watch(cl.System(), "bootstrap", cfg.TLS)
	certificate.Watch(cl.System(), "discovery", tlsOf(cfg.Discovery))
	var listener net.Listener
	if cfg.Listen != "" {
		l, err := net.Listen("tcp", cfg.Listen)
		if err != nil {
			return nil, fmt.Errorf("%w; choose another address with Listen", err)
		}
		listener, b.addr = l, l.Addr().String()
	}
	var err error
	b.discoverer, err = cl.System().Internal().Spawn(actorName, func() actor.Actor { return newDiscoverer(b) })
	if listener == nil || err != nil {
		if listener != nil {
			_ = listener.Close()
		}
		return b, err
	}
	return b, b.serve(listener)
}

// tlsOf returns the TLS settings with which a discovery connects, or nil.
func tlsOf(d Discovery) *tls.Config {
	switch d := d.(type) {
	case Consul:
		return d.TLS
	case *Consul:
		return d.TLS
	case *Etcd:
		return d.TLS
	}
	return nil
}

// closeWithin is how long pending answers may take when the server closes.
const closeWithin = time.Second

// serve answers questions until the system stops.
func (b *Bootstrap) serve(l net.Listener) error {
	mux := http.NewServeMux()
	mux.Handle("GET "+Path, b)
	server := &http.Server{Handler: mux, TLSConfig: b.cfg.TLS.Clone(), ReadTimeout: 5 * time.Second, WriteTimeout: 5 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10}
	sys := b.cl.System()
	server.ErrorLog = slog.NewLogLogger(sys.Slog().Handler(), slog.LevelWarn)
	l = httpserver.NewGate(server, httpserver.ResourcesOf(sys.Memory().Limit()).Auxiliary(0).Connections).Listener(l)
	serve := func() error { return server.Serve(l) }
	if b.cfg.TLS != nil {
		serve = func() error { return server.ServeTLS(l, "", "") }
	}
	sys.Executor().Go(func() {
		if err := serve(); !errors.Is(err, http.ErrServerClosed) {
			sys.Log().Error().Err(err).Msg("bootstrap: other nodes get no answers any more")
		}
	})
	err := sys.OnStop(actor.PhaseActorSystemTerminate, "stop bootstrap", func(ctx context.Context) error {
		ctx, cancel := within(ctx, sys.Clock(), closeWithin)
		defer cancel()
		if server.Shutdown(ctx) != nil {
			return server.Close()
		}
		return nil
	})
	if err != nil {
		return errors.Join(err, server.Close())
	}
	return nil
}

// Addr returns the address on which this node answers questions, or "" without
// [Config.Listen].
func (b *Bootstrap) Addr() string { return b.addr }

// Scheme returns how this node asks others: "https" with [Config.TLS], and otherwise "http".
func (b *Bootstrap) Scheme() string {
	if b.cfg.TLS != nil {
		return "https"
	}
	return "http"
}

// Pending returns why this node isn't in a cluster yet: what it sees, and what it waits
// for. It returns "" if the node is or was in one.
func (b *Bootstrap) Pending() string {
	if b.settled() {
		return ""
	}
	p := b.pending.Load()
	return p.why + "; seen: " + p.seen
}

// settled reports whether the node is in a cluster, or has ended.
func (b *Bootstrap) settled() bool {
	return b.cl.Status() != membership.Removed || b.cl.Ended().IsOpen()
}

// discovering reports whether the node asks its contact points; see [discoverer].
func (b *Bootstrap) discovering() bool {
	if !b.settled() {
		return true
	}
	v := b.cl.State()
	unreachable, members := v.Unreachable(), 0
	for _, m := range v.Members() {
		if m.Status < membership.Leaving && !slices.ContainsFunc(unreachable, func(u membership.Member) bool { return u.Node == m.Node }) {
			members++
		}
	}
	return v.SelfMember().Status != membership.Removed && members < b.cfg.Required
}

func (b *Bootstrap) core() *core.Core {
	return core.New(core.Config{
		Self: b.cl.Self(), Cluster: b.cl.Scope(), Required: b.cfg.Required, Margin: b.cfg.StableMargin, Fresh: b.cfg.fresh(),
		JoinOnly: b.cfg.JoinOnly, Partial: b.cfg.IgnoreSilent,
	})
}
