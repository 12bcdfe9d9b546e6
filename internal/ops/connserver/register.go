package connserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/ops/httpserver"
)

// New returns a server for cfg.Listener, and makes the shutdown of sys drain and close it. The
// server accepts nothing until [Server.Start] is called. If New fails, the caller should pass the
// listener to [Discard]. Calls for one system must not be concurrent.
func New(sys *actor.System, cfg Config) (*Server, error) {
	switch {
	case cfg.Listener == nil:
		return nil, errors.New("the listener is nil: pass the result of net.Listen or tls.Listen")
	case cfg.Handle == nil:
		return nil, errors.New("the handler is nil: pass the function that serves one connection")
	case isServed(sys, cfg.Listener):
		return nil, fmt.Errorf("the listener on %v is served already: pass each listener once", cfg.Listener.Addr())
	}
	cfg.Limit = limitOf(cfg.Limit, httpserver.ResourcesOf(sys.Memory().Limit()))
	s := &Server{cfg: cfg, sys: sys, name: unusedName(sys, cfg.Listener.Addr())}
	s.listening, s.stopListening = context.WithCancel(context.Background())
	if component.IsExcludedListener(sys, cfg.Listener) {
		s.close()
		return s, nil
	}
	// The tasks of a phase run concurrently, so all listeners and the HTTP port drain together.
	if err := sys.OnStop(actor.PhaseServiceUnbind, "stop the listener on "+s.name, s.shutdown); err != nil {
		return nil, err
	}
	sys.Stopped().Notify(func() { s.close() }) // in case the shutdown skips that phase
	return s, component.Put(sys, s.name, s)
}

// Discard closes a listener that a node has rejected, because a setup function that merely returns
// the error would leave the port open. It does nothing if l is nil, or if sys already serves l.
func Discard(sys *actor.System, l net.Listener) {
	if l != nil && !isServed(sys, l) {
		_ = l.Close()
	}
}

// All returns the servers of sys, sorted by name.
func All(sys *actor.System) []*Server { return component.All[*Server](sys) }

func isServed(sys *actor.System, l net.Listener) bool {
	// Comparing two listeners would panic if their type isn't comparable.
	return reflect.ValueOf(l).Comparable() && slices.ContainsFunc(All(sys), func(s *Server) bool { return s.cfg.Listener == l })
}

// unusedName returns addr as text. It appends a number if another server has that name, as with
// SO_REUSEPORT, because Prometheus rejects two samples with the same labels.
func unusedName(sys *actor.System, addr net.Addr) string {
	name, others := fmt.Sprint(addr), All(sys)
	for i := 2; slices.ContainsFunc(others, func(s *Server) bool { return s.name == name }); i++ {
		name = fmt.Sprintf("%v#%d", addr, i)
	}
	return name
}

// limitOf returns the effective value of [Config].Limit. The default is half of the HTTP port's, so
// that both ports together leave a quarter of the file descriptors to the cluster and the stores.
func limitOf(chosen int, r httpserver.Resources) int {
	limit := r.Service(httpserver.Limits{Connections: chosen}).Connections
	if chosen == 0 && limit != httpserver.Unlimited {
		return limit / 2
	}
	return limit
}
