// Command cluster-adaptive is a node of a cluster that computes factorials. Nodes with more free
// processor time and memory receive more of the requests.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/big"
	"runtime/debug"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/clustermetrics"
	"github.com/troupe-go/troupe/cluster/clusterrouter"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/examples/internal/node"
	"github.com/troupe-go/troupe/router"
)

type (
	// Factorial asks for the product of the numbers up to N.
	Factorial struct {
		actor.MessageOf[Factorial]
		actor.Returns[Product]
		N int64
	}
	// Product is the reply to Factorial: the length of the result in bits, and the node that
	// computed it.
	Product struct {
		Bits int
		Node string
	}
)

const memoryMax = 256 << 20 // memory limit of each node, in bytes

func main() {
	flags := node.Flags{Cluster: "factorials", Listen: "127.0.0.1:0", Quiet: true}
	flags.Define(flag.CommandLine)
	client := flag.Bool("client", false, "ask instead of computing")
	fill := flag.Int("fill", 0, "after this many factorials, fill most of the memory with something else")
	flag.Parse()
	runner, err := flags.Runner()
	if err != nil {
		log.Fatal(err)
	}
	debug.SetMemoryLimit(memoryMax)
	runner.Prepare = func(sys *actor.System) error {
		return codec.RegisterAll(sys.Registry(), codec.Named[Factorial]("factorials.Factorial.v1"),
			codec.Named[Product]("factorials.Product.v1"), clustermetrics.Register)
	}
	runner.Up = func(_ context.Context, cl *cluster.Cluster) error {
		fmt.Println("node at", cl.Self().Addr)
		metrics, err := clustermetrics.Start(cl, clustermetrics.Config{HalfLife: time.Second})
		switch {
		case err != nil:
		case *client:
			_, err = cl.System().Spawn("client", func() actor.Actor { return &asker{cl: cl, metrics: metrics} })
		default:
			_, err = actor.SpawnTyped(cl.System(), "computer", func() actor.Receiver[Factorial] {
				return &computer{node: cl.Self().Addr, fill: *fill}
			})
		}
		return err
	}
	node.Main(runner)
}

// computer computes factorials. To simulate memory pressure, it allocates 80 % of the memory limit
// after the number of requests given by -fill.
type computer struct {
	node       string
	fill, done int
	other      []byte
}

// Receive implements actor.Receiver.
func (c *computer) Receive(ctx *actor.Context, m Factorial) {
	c.done++
	if c.done == c.fill {
		c.other = make([]byte, memoryMax/5*4)
	}
	actor.Reply(ctx, m, Product{new(big.Int).MulRange(1, m.N).BitLen(), c.node})
}

// asker requests a hundred factorials at a time, and prints how many each node has computed.
type asker struct {
	cl        *cluster.Cluster
	metrics   *clustermetrics.Metrics
	computers actor.Ref[Factorial]
}

type askDue struct{}

// PreStart starts the request timer, and creates a router that weights the other nodes by their
// free capacity.
func (a *asker) PreStart(ctx *actor.Context) (err error) {
	ctx.Every(500*time.Millisecond, askDue{})
	a.computers, err = clusterrouter.GroupTyped[Factorial](ctx, "computers", clusterrouter.GroupConfig{
		Cluster: a.cl, Paths: []string{"/user/computer"}, RemoteOnly: true,
	}, router.Weighted{Weights: a.metrics})
	return err
}

// Receive implements actor.Actor.
func (a *asker) Receive(ctx *actor.Context) {
	by, open := map[string]int{}, 100
	for range open {
		actor.CallThen(ctx, a.computers, Factorial{N: 1000}, func(p Product, _ error) {
			by[p.Node]++ // p.Node is empty if the ask failed
			open--
			if open > 0 {
				return
			}
			for _, n := range a.metrics.Loads() {
				if did := by[n.Node.Addr]; did > 0 {
					fmt.Printf("%s did %d of 100, with %.0f %% of its memory in use\n", n.Node.Addr, did, 100*n.Memory)
				}
			}
		})
	}
}
