package clusterrouter

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/internal/wire"
	"github.com/troupe-go/troupe/router"
)

// PoolConfig specifies which kind of routees a pool starts, and on which nodes.
type PoolConfig struct {
	// Cluster is this node's cluster. Required.
	Cluster *cluster.Cluster
	// Kind is the name under which nodes offer the routees; see remote.Remote.Offer.
	// Required.
	Kind string
	// Args is passed to the constructor of each routee. Its type must be registered on
	// all nodes.
	Args any
	// Roles restricts the routees to the nodes that have all of these roles. Default: every node
	// qualifies.
	Roles []string
	// Total is the maximum number of routees. Default 10 000. router.AdjustPoolSize
	// changes it.
	Total int
	// PerNode is the maximum number of routees on one node. Default 1.
	PerNode int
	// RemoteOnly prevents the pool from starting routees on the router's own node.
	RemoteOnly bool
}

// Validate returns an error for the first field that is missing or out of range.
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

// Pool spawns a router on this node that starts its routees on the members of the cluster and
// supervises them. For parent, name, logic and opts see [router.Group]. The router behaves like a
// [router.Pool], except that it replaces routees that stop, and keeps running when it has none.
// Messages wait until this node has joined the cluster, and while the only routees are still
// starting. If a node can't start routees, the other nodes make up the Total.
//
// router.AdjustPoolSize sets Total to the current number of routees plus Change. PerNode still
// applies: if all nodes have reached it, the pool logs a warning, and starts the remaining routees
// when more nodes join.
//
// router.RemoveRoutee stops a routee and lowers Total by one. A PoisonPill inside a
// router.Broadcast stops the pool.
func Pool(parent actor.Spawner, name string, cfg PoolConfig, logic router.Logic, opts ...router.Option) (actor.PID, error) {
	if err := cfg.Validate(); err != nil {
		return actor.PID{}, fmt.Errorf("spawn router %s: PoolConfig: %w", wire.Excerpt(name), err)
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

// pool supplies the routees of a [Pool] to package router. Each incarnation of the router starts a
// new deployment actor, so pool holds the state that must survive a restart.
type pool struct {
	source
	cfg   PoolConfig
	total atomic.Int64 // target number of routees in the whole cluster
	// deployment is the actor that currently decides on which nodes the pool's routees run. The
	// field is used only in the router's turns.
	deployment actor.PID
}

func (p *pool) Follow(publish func([]actor.PID)) (cancel func(), err error) {
	p.deployment, cancel, err = p.spawn(publish)
	return cancel, err
}

// RemoveRoutee stops a routee without replacing it.
func (p *pool) RemoveRoutee(routee actor.PID) { p.deployment.Tell(remove{routee}) }

// Drain stops all routees after they have handled the messages in their mailboxes, and calls done
// when they have stopped.
func (p *pool) Drain(done func()) { p.deployment.Tell(drain{done}) }

func (p *pool) AdjustPoolSize(change int) { p.deployment.Tell(adjust{change}) }

// PoolTyped is like [Pool], but returns a typed ref. It doesn't check that the routees accept
// messages of type M; the caller must ensure that.
func PoolTyped[M any](parent actor.Spawner, name string, cfg PoolConfig, logic router.Logic, opts ...router.Option) (actor.Ref[M], error) {
	pid, err := Pool(parent, name, cfg, logic, opts...)
	return actor.Narrow[M](pid), err
}
