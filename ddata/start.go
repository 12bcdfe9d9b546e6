package ddata

import (
	"errors"
	"fmt"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/ddata/internal/core"
	"github.com/troupe-go/troupe/ddata/internal/crdt"
	"github.com/troupe-go/troupe/internal/started"
)

// Start starts distributed data on this node. It blocks until the durable keys are read from
// the store, for up to two minutes. The node then copies the existing data from another node,
// see [Data.Ready]. Replication ends with the system.
func Start(cl *cluster.Cluster, cfg Config) (*Data, error) {
	d, err := start(cl, cfg)
	if err != nil {
		return nil, fmt.Errorf("start distributed data %q: %w", cfg.name(), err)
	}
	return d, nil
}

func start(cl *cluster.Cluster, cfg Config) (*Data, error) {
	if err := errors.Join(cfg.Validate(), Register(cl.System().Registry())); err != nil {
		return nil, err
	}
	sys := cl.System()
	coreConfig := core.Config{
		Self: cl.Self(), GossipEvery: cfg.gossipEvery(), ResendEvery: resendEvery,
		DeletedFor: cfg.deletedFor(), PruneAfter: cfg.pruneAfter(), Expire: cfg.Expire,
		KeyBytes: cfg.keyBytes(), AllBytes: cfg.allBytes(), Random: sys.Rand("ddata " + cfg.name()),
		SameType: func(a, b string) bool { return sameType(sys.Registry(), a, b) },
	}
	if cfg.Store != nil {
		coreConfig.Durable = cfg.durable
	}
	d := &Data{
		sys: sys, cfg: cfg, self: cl.Self(), nameSum: xxhash.Sum64String("data " + cfg.name()),
		sender:  sender{sys: sys, self: cl.Self(), path: "/system/ddata-" + cfg.name()},
		waiting: map[uint64]*waiter{}, watching: map[string][]*actor.Latch{}, indexes: map[string]*crdt.Index{}, core: core.New(coreConfig),
	}
	if err := d.load(); err != nil {
		return nil, err
	}
	d.pid = sys.RefAt("", d.sender.path)
	if _, err := sys.Internal().Spawn("ddata-"+cfg.name(), func() actor.Actor {
		return &replicator{d: d, cluster: cl, subscriptions: subscriptions{d: d}, saver: saver{d: d}}
	}); err != nil {
		return nil, err
	}
	if err := started.Put(sys, cfg.name(), d); err != nil {
		return nil, err
	}
	return d, cl.Declare(cluster.Declaration{
		Kind: declaredKind, Name: cfg.name(), Role: cfg.Role, Everywhere: true,
		Should: cfg.compared(),
	})
}

// resendEvery is how often a read or a write repeats its request to nodes that haven't
// answered.
const resendEvery = 500 * time.Millisecond

// declaredKind is the kind of the declaration. Nodes compare the text, so it must not change.
const declaredKind = "shared data"
