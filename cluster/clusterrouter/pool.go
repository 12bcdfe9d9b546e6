package clusterrouter

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/router"
)

// PoolConfig says what the routees of a pool are and where they run.
type PoolConfig struct {
	// Cluster is this node's cluster. Required.
	Cluster *cluster.Cluster
	// Kind is the name under which nodes offer the routees; see remote.Remote.Offer.
	// Required.
	Kind string
	// Args is passed to the constructor of each routee. Its type must be registered on
	// all nodes.
	Args any
	// Roles are the roles that a node must have, all of them. Default: every node
	// qualifies.
	Roles []string
	// Total is the maximum number of routees. Default 10 000. router.AdjustPoolSize
	// changes it.
	Total int
	// PerNode is the maximum number of routees on one node. Default 1.
	PerNode int
	// RemoteOnly excludes this node.
	RemoteOnly bool
}

// Validate reports which field is out of range.
func (c PoolConfig) Validate() error {
	if err := checkCommon(c.Cluster, c.Total); err != nil {
		return err
	}
	if c.Kind == "" {
		return errors.New("Kind is empty: name what the nodes offer with Remote.Offer")
	}
	if c.PerNode < 0 {
		return errors.New("PerNode is negative")
	}
	return nil
}

// Pool spawns a router on this node that starts its routees on the members of the cluster
// and supervises them. For parent, name, logic and options see [router.Group]: the router
// behaves like a [router.Pool], except that it replaces routees and keeps running without
// any. Messages wait until this node has joined the cluster, and while there is no routee but
// one is starting. A node that can't start routees doesn't count for the Total.
//
// router.AdjustPoolSize sets the Total to the current number of routees plus Change. PerNode
// still applies: if the nodes are full, the rest starts when other nodes join, and the log
// says so.
//
// router.RemoveRoutee stops a routee and lowers the Total by one. A PoisonPill inside a router.Broadcast stops
// the pool.
func Pool(parent actor.Spawner, name string, cfg PoolConfig, logic router.Logic, opts ...router.Option) (actor.PID, error) {
	if err := cfg.Validate(); err != nil {
		return actor.PID{}, fmt.Errorf("spawn router %q: PoolConfig: %w", name, err)
	}
	cfg.Total = cmp.Or(cfg.Total, totalDefault)
	cfg.PerNode = cmp.Or(cfg.PerNode, 1)
	p := &pool{cfg: cfg}
	p.total.Store(int64(cfg.Total))
	p.source = source{cluster: cfg.Cluster, roles: cfg.Roles, actor: func(publish func([]actor.PID)) actor.Actor {
		return &deployment{pool: p, nodeSelector: nodeSelector{name: name, filter: filter{roles: cfg.Roles, remoteOnly: cfg.RemoteOnly}}, publish: publish}
	}}
	return router.Group(parent, name, p, logic, opts...)
}

// pool is the source of a pool's routees. It outlives the deployments, which end with an
// incarnation of the router.
type pool struct {
	source
	cfg        PoolConfig
	total      atomic.Int64 // how many routees there should be
	deployment actor.PID    // used on the turns of the router only
}

func (p *pool) Follow(publish func([]actor.PID)) (cancel func(), err error) {
	p.deployment, cancel, err = p.spawn(publish)
	return cancel, err
}

// RemoveRoutee stops a routee without replacing it.
func (p *pool) RemoveRoutee(routee actor.PID) { p.deployment.Tell(remove{routee}) }

// Drain stops all routees behind their mailboxes, and calls done when they have ended.
func (p *pool) Drain(done func()) { p.deployment.Tell(drain{done}) }

func (p *pool) AdjustPoolSize(change int) { p.deployment.Tell(adjust{change}) }

// PoolTyped is [Pool] for routees that take messages of type M. The caller vouches for
// the type.
func PoolTyped[M any](parent actor.Spawner, name string, cfg PoolConfig, logic router.Logic, opts ...router.Option) (actor.Ref[M], error) {
	pid, err := Pool(parent, name, cfg, logic, opts...)
	return actor.Narrow[M](pid), err
}
