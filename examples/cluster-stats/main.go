// Command cluster-stats is a node of a cluster that computes the mean length of the words in
// texts, with routers over all nodes.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/examples/internal/node"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/router"
	"github.com/troupe-go/troupe/singleton"
)

// compute is the role of the nodes that run workers and services. Nodes without it only send jobs.
const compute = "compute"

func main() {
	flags := node.Flags{Cluster: "stats", Listen: "127.0.0.1:0", Quiet: true}
	flags.Define(flag.CommandLine)
	form := flag.String("form", "group",
		"group: each node starts a worker; pool: services start workers on all nodes; master: a pool, and one service in the cluster")
	client := flag.Bool("client", false, "ask instead of doing the work")
	flag.Parse()
	runner, err := flags.Runner()
	if err != nil {
		log.Fatal(err)
	}
	runner.Prepare = register
	runner.Cluster.Remote.Access.Spawn = []remote.Class{remote.Member} // pools start workers on other nodes
	if *client {
		runner.Up = start(ask, *form)
	} else { // start the actors before joining, because requests arrive as soon as the node is a member
		runner.Cluster.Roles, runner.Open = []string{compute}, start(work, *form)
	}
	node.Main(runner)
}

func start(f func(*cluster.Cluster, string) error, form string) func(context.Context, *cluster.Cluster) error {
	return func(_ context.Context, cl *cluster.Cluster) error {
		fmt.Println("node at", cl.Self().Addr)
		return f(cl, form)
	}
}

// work sets up a compute node. If form is "group", the node starts its own worker; otherwise pools
// spawn the workers. If form is "master", the service is a singleton; otherwise the node starts its
// own service.
func work(cl *cluster.Cluster, form string) error {
	newWorker := func() actor.Actor { return &worker{lengths: map[string]int{}} }
	err := cl.Remote().Offer("worker", func(any) (func() actor.Actor, error) { return newWorker, nil })
	if form == "group" {
		_, spawnErr := cl.System().Spawn("worker", newWorker)
		err = errors.Join(err, spawnErr)
	}
	if err != nil {
		return err
	}
	if form == "master" {
		_, err = master(cl)
	} else {
		_, err = actor.SpawnTyped(cl.System(), "stats", func() actor.Receiver[Job] { return &service{cl: cl, form: form} })
	}
	return err
}

// workers returns a consistent-hashing router, so that a repeated word reaches the worker that has
// cached its length.
func workers(parent actor.Spawner, cl *cluster.Cluster, form string) (actor.Ref[Word], error) {
	roles, byWord := []string{compute}, router.ConsistentHash{}
	if form == "group" {
		return clusterrouter.GroupTyped[Word](parent, "workers",
			clusterrouter.GroupConfig{Cluster: cl, Paths: []string{"/user/worker"}, Roles: roles}, byWord)
	}
	return clusterrouter.PoolTyped[Word](parent, "workers",
		clusterrouter.PoolConfig{Cluster: cl, Kind: "worker", PerNode: 3, Roles: roles}, byWord)
}

// master starts the service as a singleton on the oldest compute node, and returns its ref.
func master(cl *cluster.Cluster) (actor.Ref[Job], error) {
	return singleton.Start(cl, singleton.Config[Job]{
		Name: "stats", Role: compute, New: func() actor.Receiver[Job] { return &service{cl: cl, form: "master"} },
	})
}

// ask starts an actor that sends a job twice a second: to the singleton if form is "master", and
// otherwise to each node's service in turn.
func ask(cl *cluster.Cluster, form string) (err error) {
	var services actor.Ref[Job]
	if form == "master" {
		services, err = master(cl)
	} else {
		services, err = clusterrouter.GroupTyped[Job](cl.System(), "services",
			clusterrouter.GroupConfig{Cluster: cl, Paths: []string{"/user/stats"}, Roles: []string{compute}}, router.RoundRobin{})
	}
	if err == nil {
		_, err = cl.System().Spawn("client", func() actor.Actor { return &client{services, 500 * time.Millisecond} })
	}
	return err
}
