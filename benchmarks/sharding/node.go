package main

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/sharding"
)

type (
	// question is the measured request. The receiver replies with the same N.
	question struct {
		actor.Returns[answer]
		N int64
	}
	answer struct{ N int64 }
	// arrive is the first message to a new local actor or entity, which acknowledges it by calling
	// all.Done.
	arrive struct{ all *sync.WaitGroup }
)

func ask(to actor.Ref[any]) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	_, err := actor.Ask(ctx, to, question{})
	return err
}

// answering is the behaviour of all actors and entities in the benchmark. It has no state, so their
// measured memory is purely the runtime's overhead.
type answering struct{}

func (answering) Receive(ctx *actor.Context, msg any) {
	switch m := msg.(type) {
	case question:
		actor.Reply(ctx, m, answer{m.N})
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
	reg := codec.NewRegistry()
	if err := codec.RegisterAll(reg, codec.Named[question]("question"), codec.Named[answer]("answer")); err != nil {
		return nil, err
	}
	log := zerolog.New(os.Stderr).Level(zerolog.ErrorLevel)
	sys, err := actor.NewSystem("bench", actor.Config{Logger: &log, Registry: reg})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	members.Listen = "127.0.0.1:0"
	entities.Name, entities.New = "counter", func(*sharding.Entity) actor.Receiver[any] { return answering{} }
	n := &node{sys: sys}
	if n.cluster, err = cluster.Start(ctx, sys, members); err != nil {
		return nil, err
	}
	n.sharding, err = sharding.Start(n.cluster, entities)
	return n, err
}

// spawn starts a plain actor that behaves like an entity.
func (n *node) spawn(name string) (actor.Ref[any], error) {
	return actor.SpawnTyped(n.sys, name, func() actor.Receiver[any] { return answering{} })
}

// startHost starts a node that hosts both entities and 1,000 plain actors, and returns its address.
func startHost() (addr string, err error) {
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
