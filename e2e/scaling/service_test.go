package scaling_test

import (
	"context"
	"errors"
	"log/slog"
	"os/signal"
	"syscall"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/sharding"
)

// Each write first needs one of its host's slots, so a host has the same capacity on every machine.
const (
	slots        = 2
	slotTime     = 40 * time.Millisecond
	hostCapacity = float64(slots*time.Second) / float64(slotTime)
	roleHost     = "host"
)

type (
	// write appends a number to a list, unless the number is 0. The answer is the list.
	write struct {
		actor.Returns[[]int]
		Number int
	}
	written struct{ Number int }
	list    struct {
		persistence.Effects[[]int, written]
		slots chan struct{}
	}
)

func (l list) Decide(numbers []int, w write) persistence.Effect[[]int, written] {
	if w.Number == 0 {
		return persistence.Reply(l.None(), w, numbers)
	}
	l.slots <- struct{}{}
	time.Sleep(slotTime)
	<-l.slots
	return persistence.Reply(l.Persist(written{w.Number}), w, nil)
}

func (list) Evolve(numbers []int, w written) []int { return append(numbers, w.Number) }

type node struct {
	*cluster.Cluster
	lists *sharding.Sharding[write]
}

// open starts a node. Without a journal it only sends.
func open(cfg cluster.Config, journal persistence.Journal, log *slog.Logger) (*node, error) {
	registry := codec.NewRegistry()
	err := errors.Join(
		codec.Register[write](registry, "drill.Write.v1"), codec.Register[written](registry, "drill.Written.v1"),
		codec.Register[[]int](registry, "drill.Numbers.v1"),
	)
	if err != nil {
		return nil, err
	}
	sys, err := actor.NewSystem("scaling", actor.Config{Registry: registry, Logger: log})
	if err != nil {
		return nil, err
	}
	cfg.Listen = "127.0.0.1:0"
	n, behaviour := &node{}, list{slots: make(chan struct{}, slots)}
	n.Cluster, err = cluster.Open(sys, cfg)
	if err != nil {
		return nil, err
	}
	n.lists, err = sharding.Start(n.Cluster, sharding.Config[write]{
		Name: "list", Role: roleHost, ProxyOnly: journal == nil,
		New: func(e *sharding.Entity) actor.Receiver[write] {
			return persistence.New(behaviour, persistence.Config[[]int]{ID: "list/" + e.ID(), Journal: journal, Epoch: e.Epoch()})
		},
	})
	return n, err
}

// host runs a host until it gets SIGTERM.
func host(seed, database, version string) error {
	stopped, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	journal, err := postgres.Open(stopped, database, postgres.Config{})
	if err != nil {
		return err
	}
	n, err := open(cluster.Config{Seeds: []string{seed}, Roles: []string{roleHost}, AppVersion: version}, journal, slog.Default())
	if err != nil {
		return err
	}
	select {
	case <-n.Done():
		return n.Err()
	case <-stopped.Done():
		return n.System().Stop(context.Background())
	}
}
