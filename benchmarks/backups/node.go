package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/system"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/sharding"
)

// setup describes one of a run's three nodes.
type setup struct {
	workload
	contender string
	isHost    bool          // false for the node of the callers
	hosts     []string      // addresses of the hosts that have started before this node
	database  string        // URL of the database; empty if the contender uses none
	saveEvery time.Duration // BackupEvery of the contender saved; 0 for the default
	profiles  string        // folder for profiles; empty if none are wanted
}

// node is a running member of the cluster that is measured.
type node struct {
	setup
	cluster  *cluster.Cluster
	store    *postgres.Store // nil without a database
	sharding *troupe.Entities[change]
}

// startNode starts a node and its meter, and waits until the node is Up.
func startNode(s setup) (_ *node, err error) {
	n := &node{setup: s}
	n.cluster, err = system.Member(cluster.Config{Seeds: s.hosts}, codec.Named[change]("change"),
		codec.Named[state]("state", codec.MaxSize(2*s.stateBytes+1000)), codec.Named[reading]("reading"), codec.Named[usage]("usage"))
	if err != nil {
		return nil, err
	}
	var backend troupe.Backend
	if usesDatabase(s.contender) {
		if n.store, err = postgres.Open(context.Background(), s.database, postgres.Config{}); err != nil {
			return nil, errors.Join(err, n.stop())
		}
		backend.Store = n.store
	}
	if _, err = troupe.Attach(n.cluster, backend, troupe.Settings{}, n.startEntities); err == nil {
		_, err = actor.SpawnTyped(n.cluster.System(), meterName, func() actor.Receiver[reading] { return &meter{cluster: n.cluster, profiles: s.profilePrefix()} })
	}
	if err != nil {
		return nil, errors.Join(err, n.stop())
	}
	return n, nil
}

func (n *node) startEntities(on *troupe.Node) (err error) {
	cfg := sharding.Config[change]{ProxyOnly: !n.isHost, AnswerBeforeBackup: n.contender == early}
	switch n.contender {
	case durable:
		n.sharding, err = troupe.DurableState(on, "entity", stored{workload: n.workload}, troupe.EntityConfig[state, change]{Sharding: cfg})
		return err
	case backups, early:
		cfg.Backups = 1
	case saved:
		cfg.Save, cfg.BackupEvery = troupe.InDatabase, n.saveEvery
	case behind:
		cfg.Save, cfg.Backups = troupe.InDatabase, 1
	}
	n.sharding, err = troupe.Sharded(on, "entity", func(*troupe.Entity) actor.Receiver[change] { return &inMemory{workload: n.workload} }, cfg)
	return err
}

// stop stops the node without leaving the cluster. A process that exits doesn't need it.
func (n *node) stop() error {
	err := n.cluster.System().Stop(context.Background())
	if n.store != nil {
		err = errors.Join(err, n.store.Close())
	}
	return err
}

// profilePrefix returns the beginning of the paths of this node's profiles, or "" if it writes none.
func (s setup) profilePrefix() string {
	if s.profiles == "" {
		return ""
	}
	process := "callers"
	if s.isHost {
		process = fmt.Sprint("host", len(s.hosts)+1)
	}
	return filepath.Join(s.profiles, fmt.Sprintf("%s-%s-%s-%s", s.state, s.shape(), s.contender, process))
}
