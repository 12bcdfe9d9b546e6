package clustermetrics

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/local/started"
)

// Metrics knows how busy the nodes of a cluster are. Make it with [Start]. All methods are
// safe for concurrent use, and none blocks.
type Metrics struct {
	cl        *cluster.Cluster
	cfg       Config
	collector actor.PID
	loads     atomic.Pointer[[]NodeLoad]
	// dispatchers is System.Dispatchers, except in tests.
	dispatchers func() []actor.DispatcherStats
}

// Changed is the message that subscribed actors receive.
type Changed struct {
	// Loads is what [Metrics.Loads] returns.
	Loads []NodeLoad
}

// Start begins to measure how busy this node is, and to exchange that with other nodes. A
// system can start it once. It ends with the system.
func Start(cl *cluster.Cluster, cfg Config) (*Metrics, error) {
	m, err := start(cl, cfg)
	if err != nil {
		return nil, fmt.Errorf("start cluster metrics: %w", err)
	}
	return m, nil
}

func start(cl *cluster.Cluster, cfg Config) (*Metrics, error) {
	sys := cl.System()
	if err := errors.Join(cfg.Validate(), Register(sys.Registry())); err != nil {
		return nil, err
	}
	if cfg.Role != "" && !slices.Contains(cl.Config().Roles, cfg.Role) {
		return nil, fmt.Errorf("this node doesn't have the role %q: start it on nodes that have, or leave Role empty on all", cfg.Role)
	}
	if cfg.Sample == nil {
		cfg.Sample = machineOf(sys).sample
	}
	m := &Metrics{cl: cl, cfg: cfg, dispatchers: sys.Dispatchers}
	m.loads.Store(&[]NodeLoad{})
	c := newCollector(m) // the same after a restart, with all that it knows
	var err error
	if m.collector, err = sys.Internal().Spawn(collectorName, func() actor.Actor { return c }); err != nil {
		return nil, err
	}
	return m, started.Put(sys, collectorName, m)
}

// Of returns what was started on a system, or nil.
func Of(sys *actor.System) *Metrics {
	if all := started.All[*Metrics](sys); len(all) > 0 {
		return all[0]
	}
	return nil
}

// Loads returns the load of this node and of all others that take part and are Up or
// WeaklyUp and reachable, ordered by node. A node is missing until its first sample has
// arrived.
func (m *Metrics) Loads() []NodeLoad { return slices.Clone(*m.loads.Load()) }

// Subscribe sends an actor of this system a [Changed] with what is known now, and another
// after every change: a few each [Config.Every]. The subscription ends with
// [Metrics.Unsubscribe] or when the actor stops.
func (m *Metrics) Subscribe(who actor.Addressable) { m.collector.Tell(subscribe{who.PID()}) }

// Unsubscribe ends a subscription. The actor still receives what is already in its mailbox.
func (m *Metrics) Unsubscribe(who actor.Addressable) { m.collector.Tell(unsubscribe{who.PID()}) }
