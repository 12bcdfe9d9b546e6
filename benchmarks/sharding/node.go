package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/cluster/lease"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

// Variables that name a folder for leases.
const (
	shardsEnv    = "TROUPE_BENCH_SHARD_LEASES"    // for the hosts of shards
	eachEnv      = "TROUPE_BENCH_LEASE_PER_SHARD" // for each shard
	singletonEnv = "TROUPE_BENCH_SINGLETON_LEASE" // for the singleton
	leaseTTL     = 5 * time.Second
)

// arrive is told to a new actor or entity of the same process.
type arrive struct{ all *sync.WaitGroup }

// end tells a host to kill its process.
type end struct{}

// answering is the behaviour of all actors and entities. It has no state, so what an idle
// one takes is the runtime's.
type answering struct{}

func (answering) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case question:
		actor.Reply(ctx, m, answer{m.N})
	case tunedQuestion:
		actor.Reply(ctx, m, tunedAnswer{m.N})
	case arrive:
		m.all.Done()
	}
}

// node is a node of the cluster that is measured.
type node struct {
	sys      *actor.System
	cluster  *cluster.Cluster
	sharding *sharding.Sharding[any]
	single   actor.Ref[any] // runs on the oldest node
}

// startNode starts a node and waits until it is Up. It forms a cluster of its own if
// there are no seeds. If proxy is set, it hosts no entities.
func startNode(seeds []string, proxy bool) (*node, error) {
	reg := codec.NewRegistry()
	if err := register(reg); err != nil {
		return nil, err
	}
	log := zerolog.New(os.Stderr).Level(zerolog.ErrorLevel)
	sys, err := actor.NewSystem("bench", actor.Config{Logger: &log, Registry: reg})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	members := cluster.Config{Listen: "127.0.0.1:0", Seeds: seeds}
	entities := sharding.Config[any]{Name: "counter", ProxyOnly: proxy, New: func(*sharding.Entity) actor.Receiver[any] { return answering{} }}
	one := singleton.Config[any]{Name: "one", New: func() actor.Receiver[any] { return answering{} }}
	if entities.Leases, err = leases(shardsEnv); err != nil {
		return nil, err
	}
	if each, err := leases(eachEnv); err != nil {
		return nil, err
	} else if each != nil {
		entities.Leases, entities.LeasePerShard = each, true
	}
	if one.Lease, err = leases(singletonEnv); err != nil {
		return nil, err
	}
	if one.Lease != nil || entities.Leases != nil {
		members.Heartbeat.AcceptablePause = 2 * time.Second
		members.Downing = downing.KeepMajority{StableAfter: 2 * time.Second}
	}
	n := &node{sys: sys}
	if n.cluster, err = cluster.Start(ctx, sys, members); err != nil {
		return nil, err
	}
	if n.sharding, err = sharding.Start(n.cluster, entities); err != nil {
		return nil, err
	}
	n.single, err = singleton.Start(n.cluster, one)
	return n, err
}

// leases returns the store in the folder that a variable names, or nil if it names none.
func leases(variable string) (lease.Store, error) {
	dir := os.Getenv(variable)
	if dir == "" {
		return nil, nil
	}
	files, err := lease.NewFiles(dir)
	if err != nil {
		return nil, err
	}
	return lease.Watched(lease.WithTTL(files, leaseTTL)), nil
}

// spawn starts a plain actor that behaves like an entity.
func (n *node) spawn(name string) (actor.Ref[any], error) {
	return actor.SpawnTyped(n.sys, name, func() actor.Receiver[any] { return answering{} })
}

// startHost starts a node that hosts entities, beside a thousand plain actors and one that
// ends the node.
func startHost(seeds []string) (*node, error) {
	n, err := startNode(seeds, false)
	if err != nil {
		return nil, err
	}
	for i := range 1000 {
		if _, err := n.spawn(fmt.Sprintf("counter-%d", i)); err != nil {
			return nil, err
		}
	}
	_, err = n.sys.Spawn("end", func() actor.Actor {
		return actor.Func(func(*actor.Context) {
			self, err := os.FindProcess(os.Getpid())
			if err == nil {
				err = self.Kill()
			}
			panic(err)
		})
	})
	return n, err
}

func host(seeds []string) error {
	n, err := startHost(seeds)
	if err == nil {
		compare.Serve(n.cluster.Self().Addr)
	}
	return err
}
