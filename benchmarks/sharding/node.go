package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/counter"
	"github.com/troupe-go/troupe/benchmarks/internal/system"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/sharding"
)

// arrive is the first message to a new local actor or entity, which acknowledges it by calling
// all.Done.
type arrive struct{ all *sync.WaitGroup }

func ask(to actor.Ref[any]) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_, err := actor.Ask(ctx, to, counter.Question{})
	return err
}

// answering is the behaviour of all actors and entities in the benchmark. It has no state, so their
// measured memory is purely the runtime's overhead.
type answering struct{}

func (answering) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case counter.Question:
		actor.Reply(ctx, m, counter.Answer{N: m.N})
	case arrive:
		m.all.Done()
	}
}

// node is a node of the cluster that is measured.
type node struct {
	sys      *actor.System
	cluster  *cluster.Cluster
	sharding *sharding.Sharding[any]
}

// startNode starts a node and waits until it is Up. It forms a cluster of its own if there are no
// seeds.
func startNode(members cluster.Config, entities sharding.Config[any]) (*node, error) {
	cl, err := system.Member(members, counter.Register)
	if err != nil {
		return nil, err
	}
	entities.Name, entities.New = "counter", func(*sharding.Entity) actor.Receiver[any] { return answering{} }
	n := &node{sys: cl.System(), cluster: cl}
	n.sharding, err = sharding.Start(n.cluster, entities)
	return n, err
}

// spawn starts a plain actor that behaves like an entity.
func (n *node) spawn(name string) (actor.Ref[any], error) {
	return actor.SpawnTyped(n.sys, name, func() actor.Receiver[any] { return answering{} })
}

// startHost starts a node that hosts both entities and 1,000 plain actors, and returns its address.
func startHost(string) (addr string, err error) {
	n, err := startNode(cluster.Config{}, sharding.Config[any]{})
	if err != nil {
		return "", err
	}
	for i := range 1000 {
		if _, err := n.spawn(fmt.Sprintf("counter-%d", i)); err != nil {
			return "", err
		}
	}
	return n.cluster.Self().Addr, nil
}
