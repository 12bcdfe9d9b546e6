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
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
	"github.com/troupe-go/troupe/internal/ops/platform"
)

const actorName = "bootstrap"

// Bootstrap joins a node to its cluster, or forms a new cluster. It is created from the [Config] in
// cluster.Config when the node starts, and [Of] returns it. It is also the HTTP handler that
// answers the probes of other nodes at [Path].
type Bootstrap struct {
	cl         *cluster.Cluster
	cfg        Config
	client     *http.Client
	discoverer actor.PID
	addr       string

	known   atomic.Pointer[[]string] // contact points to include in responses to probes
	pending atomic.Pointer[pending]
}

// pending holds the reason why a node isn't in a cluster yet, and a description of the contact
// points that it has seen.
type pending struct{ why, seen string }

// ofNode is the actor system extension that holds the node's Bootstrap, for [Of].
type ofNode struct{ atomic.Pointer[Bootstrap] }

func slotOf(cl *cluster.Cluster) (*ofNode, error) {
	return actor.Extension(cl.System(), func(*actor.System) (*ofNode, error) { return new(ofNode), nil })
}

// Of returns the Bootstrap of a node, or nil if its cluster.Config has none or the search hasn't
// started.
func Of(cl *cluster.Cluster) *Bootstrap {
	n, err := slotOf(cl)
	if err != nil {
		return nil
	}
	return n.Load()
}

// Bootstrap implements [cluster.Bootstrapper], and is called when the node starts. It begins the
// search for the cluster, and returns a function that explains why the node hasn't joined yet. The
// node answers probes until its actor system stops.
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
	b := &Bootstrap{cl: cl, cfg: cfg, client: &http.Client{Transport: cfg.Transport, CheckRedirect: platform.NoRedirects}}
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
	b.discoverer, err = access.Spawner(cl.System()).Spawn(actorName, func() actor.Actor { return newDiscoverer(b) })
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

// closeWithin is how long the bootstrap server waits for requests in progress when it shuts down.
const closeWithin = time.Second

// serve starts an HTTP server that answers probes on l until the actor system stops.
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

// Addr returns the address on which this node answers bootstrap probes, or "" if [Config.Listen]
// isn't set.
func (b *Bootstrap) Addr() string { return b.addr }

// Scheme returns the URL scheme with which this node probes others: "https" if [Config.TLS] is set,
// and otherwise "http".
func (b *Bootstrap) Scheme() string {
	if b.cfg.TLS != nil {
		return "https"
	}
	return "http"
}

// Pending explains why this node isn't in a cluster yet, and lists the contact points that it has
// found. It returns "" if the node is or has been in a cluster.
func (b *Bootstrap) Pending() string {
	if b.settled() {
		return ""
	}
	p := b.pending.Load()
	return p.why + "; seen: " + p.seen
}

// settled reports whether the node no longer needs to find a cluster, because it is a member or its
// membership has ended.
func (b *Bootstrap) settled() bool {
	return b.cl.Status() != membership.Removed || b.cl.Ended().IsOpen()
}

// discovering reports whether the node should probe its contact points. It does so until it has
// joined, and also while its cluster has fewer than Required reachable members; see [discoverer].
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
		JoinOnly: b.cfg.JoinOnly, IgnoreSilent: b.cfg.IgnoreSilent,
	})
}
