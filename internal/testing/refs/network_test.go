package refs_test

import (
	"context"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/remote/transport"
	"github.com/troupe-go/troupe/testkit/simtest"
)

// network runs the processes of a depot, in the simulator or over TCP. A member named a has the address a:2551.
type network interface {
	T() testing.TB
	Failf(format string, args ...any)
	Run(time.Duration)
	await(why string, done func() bool)
	member(name string, adjust func(*cluster.Config), open func(*cluster.Cluster) error) process
	outsider(name string) process
}

type process interface {
	Do(func()) bool
	System() *actor.System
	Transport() transport.Transport
}

type simulated struct{ *simtest.World }

func (s simulated) await(why string, done func() bool) { s.Until(why, time.Minute, simtest.That(done)) }

func (s simulated) member(name string, adjust func(*cluster.Config), open func(*cluster.Cluster) error) process {
	return s.Node(name, simtest.Clustered{
		Adjust: func(_ *simtest.Node, cfg *cluster.Config) { adjust(cfg) },
		Open:   func(_ *simtest.Node, cl *cluster.Cluster) error { return open(cl) },
	})
}

func (s simulated) outsider(name string) process {
	n := s.Node(name)
	s.Run(time.Millisecond) // the process boots
	return n
}

// loopback is a network of real connections. As a transport, it maps each address to a free local port.
type loopback struct {
	t     *testing.T
	tcp   transport.TCP
	bound sync.Map
}

func (l *loopback) T() testing.TB                    { return l.t }
func (l *loopback) Failf(format string, args ...any) { l.t.Errorf(format, args...) }
func (l *loopback) Run(d time.Duration)              { <-time.After(d) }

func (l *loopback) await(why string, done func() bool) {
	l.t.Helper()
	require.Eventually(l.t, done, time.Minute, 10*time.Millisecond, why)
}

func (l *loopback) member(name string, adjust func(*cluster.Config), open func(*cluster.Cluster) error) process {
	p, cfg := l.outsider(name), cluster.Config{Listen: name + ":2551"}
	cfg.Remote.Transport = l
	adjust(&cfg)
	cl, err := cluster.Open(p.System(), cfg)
	require.NoError(l.t, err)
	require.NoError(l.t, open(cl))
	return p
}

func (l *loopback) outsider(string) process {
	sys, err := actor.NewSystem("depot", actor.Config{Logger: zerolog.Nop()})
	require.NoError(l.t, err)
	l.t.Cleanup(func() { require.NoError(l.t, sys.Stop(context.Background())) })
	return localProcess{sys, l}
}

func (l *loopback) Listen(addr string, accept func(transport.Conn)) (transport.Listener, error) {
	listener, err := l.tcp.Listen("127.0.0.1:0", accept)
	if err != nil {
		return nil, err
	}
	l.bound.Store(addr, listener.Addr())
	return namedListener{listener, addr}, nil
}

func (l *loopback) Dial(addr string, done func(transport.Conn, error)) (cancel func()) {
	bound, known := l.bound.Load(addr)
	if !known {
		go done(nil, syscall.ECONNREFUSED)
		return func() {}
	}
	return l.tcp.Dial(bound.(string), done)
}

type namedListener struct {
	transport.Listener
	name string
}

func (n namedListener) Addr() string { return n.name }

type localProcess struct {
	sys *actor.System
	net *loopback
}

func (p localProcess) Do(f func()) bool               { f(); return true }
func (p localProcess) System() *actor.System          { return p.sys }
func (p localProcess) Transport() transport.Transport { return p.net }
