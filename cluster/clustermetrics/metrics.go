package clustermetrics

import (
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/actors/access"
	"github.com/troupe-go/troupe/internal/actors/component"
	"github.com/troupe-go/troupe/internal/actors/handle"
)

// Metrics tracks the load of the nodes of a cluster. Create it with [Start]. All methods are safe
// for concurrent use, and none blocks.
type Metrics struct {
	cl        *cluster.Cluster
	cfg       Config
	collector actor.PID
	loads     atomic.Pointer[[]NodeLoad]
	// dispatchers returns the statistics from which the run queue length is computed. It is
	// handle.Stats.Dispatchers, unless a test replaces it.
	dispatchers func() []handle.DispatcherStats
}

// Changed is the message that subscribers receive when the loads have changed; see
// [Metrics.Subscribe].
type Changed struct {
	// Loads holds the current load of each node, as returned by [Metrics.Loads].
	Loads []NodeLoad
}

// Start begins to measure this node's load, and to exchange the measurements with other nodes. Call
// it at most once per actor system. The measurements continue until the system stops.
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
	m := &Metrics{cl: cl, cfg: cfg, dispatchers: access.System(sys).Stats.Dispatchers}
	m.loads.Store(&[]NodeLoad{})
	c := newCollector(m) // created outside the factory, so its state survives restarts
	var err error
	if m.collector, err = access.Spawner(sys).Spawn(collectorName, func() actor.Actor { return c }); err != nil {
		return nil, err
	}
	return m, component.Put(sys, collectorName, m)
}

// Of returns the Metrics that [Start] has created on sys, or nil if there are none.
func Of(sys *actor.System) *Metrics {
	if all := component.All[*Metrics](sys); len(all) > 0 {
		return all[0]
	}
	return nil
}

// Loads returns the load of this node, and of every other node that exchanges metrics, is Up or
// WeaklyUp, and is reachable. The result is sorted by node. A node is missing until its first
// sample has arrived.
func (m *Metrics) Loads() []NodeLoad { return slices.Clone(*m.loads.Load()) }

// Subscribe sends a [Changed] with the current loads to who, an actor on this node, and another
// after every change. There are usually a few changes per [Config.Every]. The subscription lasts
// until [Metrics.Unsubscribe] is called or the actor stops.
func (m *Metrics) Subscribe(who actor.Addressable) { m.collector.Tell(subscribe{who.PID()}) }

// Unsubscribe cancels the subscription of who. The actor still receives the messages that are
// already in its mailbox.
func (m *Metrics) Unsubscribe(who actor.Addressable) { m.collector.Tell(unsubscribe{who.PID()}) }
