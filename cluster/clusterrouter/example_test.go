package clusterrouter_test

import (
	"context"
	"fmt"
	"log"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/remote"
	"github.com/troupe-go/troupe/router"
)

// Square asks for the square of a number.
type Square struct {
	actor.Returns[int]
	N int
}

// Squarer answers with squares.
type Squarer struct{}

func (Squarer) Receive(ctx *actor.Context) {
	if m, ok := ctx.Message().(Square); ok {
		actor.Reply(ctx, m, m.N*m.N)
	}
}

// join starts a single-node cluster.
func join() *cluster.Cluster {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("squares", actor.Config{Logger: &quiet})
	if err != nil {
		log.Fatal(err)
	}
	cl, err := cluster.Start(context.Background(), sys, cluster.Config{
		Listen: "127.0.0.1:0", Roles: []string{"compute"},
		Remote: remote.Config{Access: remote.Access{Spawn: []remote.Class{remote.Member}}},
	})
	if err != nil {
		log.Fatal(err)
	}
	return cl
}

func ExamplePool() {
	cl := join()
	defer cl.System().Stop(context.Background())

	// On every node with the role:
	err := cl.Remote().Offer("squarer", func(any) (func() actor.Actor, error) { return actor.Of[Squarer], nil })
	if err != nil {
		log.Fatal(err)
	}

	// On the node that runs the router:
	squares, err := clusterrouter.Pool(cl.System(), "squares", clusterrouter.PoolConfig{
		Cluster: cl, Kind: "squarer", Roles: []string{"compute"}, PerNode: 2, Total: 20,
	}, router.RoundRobin{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(actor.Ask(context.Background(), squares, Square{N: 7}))
	// Output: 49 <nil>
}

func ExampleGroup() {
	cl := join()
	defer cl.System().Stop(context.Background())

	// On every node with the role:
	if _, err := cl.System().Spawn("squarer", actor.Of[Squarer]); err != nil {
		log.Fatal(err)
	}

	// On the node that runs the router:
	squares, err := clusterrouter.Group(cl.System(), "squares", clusterrouter.GroupConfig{
		Cluster: cl, Paths: []string{"/user/squarer"}, Roles: []string{"compute"},
	}, router.Weighted{Weights: router.NodeWeights{"10.0.0.7:2551": 4}})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(actor.Ask(context.Background(), squares, Square{N: 8}))
	// Output: 64 <nil>
}
