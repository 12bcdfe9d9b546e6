package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/internal/core"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/clustered/certificate"
	"github.com/troupe-go/troupe/internal/load/overload"
	"github.com/troupe-go/troupe/remote/transport"
)

// Events that a gateway publishes on its actor system's event stream. Receive them with
// [actor.Subscribe].
type (
	// ClientConnected is published when the gateway has accepted a client from the address Addr.
	ClientConnected struct{ Addr string }
	// ClientGone is published when a client's connection has closed. Err is the reason.
	ClientGone struct {
		Addr string
		Err  error
	}
)

// Gateway accepts connections from clients, and relays messages between them and the cluster.
// Create one with [Start]. All methods are safe for concurrent use.
type Gateway struct {
	streams streams

	sys    *actor.System
	cfg    Config
	routes map[core.Target]route
	// finders are the lookup functions of the targets in Config.Allow, in order. Each returns the
	// route to an actor's location if its target permits access to that actor.
	finders []func(at actor.Location) (route, bool)

	// mayWait reports whether a tell to a ref can block the goroutine that sends it.
	mayWait func(to actor.PID) bool

	account *overload.Account
	buffers overload.Queue // memory accounting for the send buffers of all clients
	waiting atomic.Int64   // number of clients whose send buffer isn't empty

	listener transport.Listener
	helpers  []actor.PID
	tunnels  atomic.Uint64 // counter that makes the names of tunnel actors unique

	mu          sync.Mutex
	open        bool
	handshaking []*session          // sessions that haven't sent their Hello yet, oldest first
	clients     map[*session]uint64 // accepted sessions, numbered from 1 in order of arrival
	lastClient  uint64
	list        *gatewayList // the gateways of the cluster; never nil
	idle        *actor.Latch // opens when the last session closes; nil unless Close is waiting

	nextVersionWarning time.Time
	cancelStopTask     func() bool
}

// Start starts a gateway, which accepts clients until sys stops or [Gateway.Close] is called. Start
// the targets listed in cfg.Allow first.
func Start(sys *actor.System, cfg Config) (*Gateway, error) {
	g, err := start(sys, cfg)
	if err != nil {
		return nil, fmt.Errorf("start the gateway for clients: %w", err)
	}
	return g, nil
}

func start(sys *actor.System, cfg Config) (*Gateway, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	g := &Gateway{sys: sys, cfg: cfg.withDefaults(), routes: map[core.Target]route{}, clients: map[*session]uint64{}, list: &gatewayList{}}
	g.account, g.mayWait = access.System(sys).Account, access.System(sys).Refs.MayWait
	if err := g.start(); err != nil {
		g.stopHelpers()
		if g.listener != nil {
			component.RemoveClientPort(sys, g.Addr())
			g.listener.Close()
		}
		return nil, err
	}
	sys.Log().Info().Str("address", g.Addr()).Int("targets", len(g.routes)).Msg("clients may connect")
	return g, nil
}

func (g *Gateway) start() (err error) {
	for _, t := range g.cfg.Allow {
		r, err := t.open(g.sys)
		if err != nil {
			return fmt.Errorf("%v: %w", t.at, err)
		}
		g.routes[t.at] = r
		if r.find != nil {
			g.finders = append(g.finders, r.find)
		}
		if !r.helper.IsZero() {
			g.helpers = append(g.helpers, r.helper)
		}
	}
	if g.listener, err = g.cfg.Transport.Listen(g.cfg.Listen, g.accept); err != nil {
		return err
	}
	if err := checkExposed(g.cfg.Transport, g.listener.Addr()); err != nil {
		return err
	}
	if tcp, ok := g.cfg.Transport.(*transport.TCP); ok && tcp != nil && tcp.TLS != nil {
		if err := component.AddClientPort(g.sys, g.Addr(), component.Trust{Authorities: tcp.TLS.Authorities, Allow: tcp.TLS.Allow}); err != nil {
			return err
		}
	}
	a, err := access.Spawner(g.sys).Spawn(announcerName(g.cfg.Advertise), func() actor.Actor { return &announcer{g} })
	if err != nil {
		return err
	}
	g.helpers = append(g.helpers, a)
	cancel, err := g.sys.AddStopTask(actor.PhaseServiceUnbind, "say goodbye to clients", g.Close)
	if err != nil {
		return err
	}
	certificate.WatchTransport(g.sys, g.component(), g.cfg.Transport)
	g.mu.Lock()
	g.open, g.cancelStopTask = true, cancel
	g.mu.Unlock()
	return nil
}

// component returns the gateway's name for the doctor's findings about expiring certificates.
func (g *Gateway) component() string { return "the gateway at " + g.Addr() }

// Addr returns the address on which the gateway listens.
func (g *Gateway) Addr() string { return g.listener.Addr() }

// Clients returns the addresses of the connected clients, sorted.
func (g *Gateway) Clients() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	var addrs []string
	for s := range g.clients { //det:ok they are sorted
		addrs = append(addrs, s.addr)
	}
	slices.Sort(addrs)
	return addrs
}

var (
	errClosed  = errors.New("the gateway stops")
	errOutside = errors.New("its node isn't a member of a cluster; if clients need only that node's own actors, set gateway.Config.AcceptBeforeJoin")
)

// refusesClients reports whether clients must use another gateway, because this one's node is
// outside its cluster. Their requests would otherwise time out for as long as the node can't join.
func (g *Gateway) refusesClients() bool {
	return !g.cfg.AcceptBeforeJoin && component.IsOutsideCluster(g.sys)
}

// Close stops the gateway and redirects its clients to other gateways. It waits until the replies
// to their pending asks and the messages queued for their actors have been sent, or until ctx is
// done. Queued publications are sent before the redirection, and may use up to half of the time
// until ctx's deadline. Close returns an error if it runs out of time; tells that still wait
// for a slow receiver then become dead letters. Further calls do nothing.
func (g *Gateway) Close(ctx context.Context) error {
	g.mu.Lock()
	if !g.open {
		g.mu.Unlock()
		return nil
	}
	g.open = false
	sessions := g.sessions()
	idle := &actor.Latch{}
	if len(sessions) > 0 {
		g.idle = idle
	} else {
		idle.Open()
	}
	g.mu.Unlock()

	g.cancelStopTask()
	certificate.Forget(g.sys, g.component())
	component.RemoveClientPort(g.sys, g.Addr())
	g.listener.Close()
	g.stopHelpers()
	for _, s := range sessions {
		s.goodbye()
	}
	var cutShort atomic.Bool
	if deadline, ok := ctx.Deadline(); ok {
		defer g.sys.Clock().AfterFunc(deadline.Sub(g.sys.Clock().Now())/2, func() {
			for _, s := range sessions {
				if s.redirect() {
					cutShort.Store(true)
				}
			}
		}).Stop()
	}
	if g.sys.Wait(ctx, idle) == nil {
		if cutShort.Load() {
			return errors.New("close the gateway for clients: not all publications were sent in time; allow more time for the stop")
		}
		return nil
	}
	for _, s := range sessions {
		s.conn.Close(errClosed)
	}
	return fmt.Errorf("close the gateway for clients: not all answers and messages were sent in time: %w", context.Cause(ctx))
}

func (g *Gateway) stopHelpers() {
	for _, h := range g.helpers {
		g.sys.StopActor(h)
	}
}

// sessions returns the sessions of all client connections, including those that haven't completed
// the handshake. The caller must hold g.mu.
func (g *Gateway) sessions() []*session {
	byAge := func(a, b *session) int { return cmp.Compare(g.clients[a], g.clients[b]) }
	return slices.Concat(g.handshaking, slices.SortedFunc(maps.Keys(g.clients), byAge))
}

// maxHandshaking is the maximum number of open connections that haven't completed the handshake.
const maxHandshaking = 512

// accept starts a session for a new connection. If too many connections haven't completed the
// handshake, it closes the oldest of them.
func (g *Gateway) accept(stream transport.Conn) {
	s := newSession(g, stream.Peer())
	g.mu.Lock()
	open := g.open
	if open {
		g.handshaking = append(g.handshaking, s)
	}
	var oldest *session
	if len(g.handshaking) > maxHandshaking {
		oldest = g.handshaking[0]
	}
	g.mu.Unlock()
	if !open {
		s.conn.Close(errClosed)
	}
	if oldest != nil {
		oldest.conn.Close(errors.New("too many connections without a hello"))
	}
	s.start(stream)
}

// addClient registers s as a connected client after its Hello frame. It fails if the node is
// outside its cluster, or if the gateway is closing or already has Config.ClientsMax clients.
func (g *Gateway) addClient(s *session) error {
	if g.refusesClients() {
		return errOutside
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	at := slices.Index(g.handshaking, s)
	switch {
	case !g.open || at < 0:
		return errClosed
	case len(g.clients) >= g.cfg.ClientsMax:
		return fmt.Errorf("%d clients are connected to this gateway, and it takes no more", len(g.clients))
	}
	g.handshaking = slices.Delete(g.handshaking, at, at+1)
	g.lastClient++
	g.clients[s] = g.lastClient
	return nil
}

// remove unregisters the closed session s, and reports whether it had been accepted as a client.
func (g *Gateway) remove(s *session) (client bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	client = g.clients[s] != 0
	delete(g.clients, s)
	g.handshaking = slices.DeleteFunc(g.handshaking, func(other *session) bool { return other == s })
	if g.idle != nil && len(g.clients)+len(g.handshaking) == 0 {
		g.idle.Open()
		g.idle = nil
	}
	return client
}

// setKnown stores the list of the cluster's gateways, and announces it to all connected clients.
func (g *Gateway) setKnown(list *gatewayList) {
	g.mu.Lock()
	g.list = list
	clients := g.sessions()[len(g.handshaking):]
	g.mu.Unlock()
	for _, s := range clients {
		s.announce()
	}
}

// known returns the latest list of the cluster's gateways.
func (g *Gateway) known() *gatewayList {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.list
}
