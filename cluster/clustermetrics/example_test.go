package clustermetrics_test

import (
	"context"
	"fmt"
	"log"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clustermetrics"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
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

// join starts a single-node cluster with one worker actor.
func join() *cluster.Cluster {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("squares", actor.Config{Logger: &quiet})
	if err != nil {
		log.Fatal(err)
	}
	cl, err := cluster.Start(context.Background(), sys, cluster.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := sys.Spawn("squarer", actor.Of[Squarer]); err != nil {
		log.Fatal(err)
	}
	return cl
}

func Example() {
	cl := join()
	defer cl.System().Stop(context.Background())

	// On every node:
	metrics, err := clustermetrics.Start(cl, clustermetrics.Config{})
	if err != nil {
		log.Fatal(err)
	}

	// On the node that runs the router:
	squares, err := clusterrouter.Group(cl.System(), "squares", clusterrouter.GroupConfig{
		Cluster: cl, Paths: []string{"/user/squarer"},
	}, router.Weighted{Weights: metrics})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(actor.Ask(context.Background(), squares, Square{N: 8}))
	// Output: 64 <nil>
}

func ExampleMetrics_By() {
	cl := join()
	defer cl.System().Stop(context.Background())
	metrics, err := clustermetrics.Start(cl, clustermetrics.Config{})
	if err != nil {
		log.Fatal(err)
	}

	// For memory-intensive work, weight the nodes by their free memory alone.
	byMemory := metrics.By(clustermetrics.Load.FreeMemory)
	squares, err := clusterrouter.Group(cl.System(), "squares", clusterrouter.GroupConfig{
		Cluster: cl, Paths: []string{"/user/squarer"},
	}, router.Weighted{Weights: byMemory})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(actor.Ask(context.Background(), squares, Square{N: 9}))
	// Output: 81 <nil>
}
