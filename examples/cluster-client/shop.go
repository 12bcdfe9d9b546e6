package main

import (
	"context"
	"fmt"
	"log"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/examples/internal/node"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

// Next asks the clerk for the number of the next order.
type Next struct {
	actor.MessageOf[Next]
	actor.Returns[int]
}

// Take takes pieces of an article. The answer is how many are left.
type Take struct {
	actor.MessageOf[Take]
	actor.Returns[int]
	N int
}

// offers is a topic that all clients subscribe to.
const offers = pubsub.Topic[string]("offers")

// register names what travels between the shop and its clients.
func register(sys *actor.System) error {
	return codec.RegisterAll(sys.Registry(), codec.Named[Next]("shop.Next.v1"), codec.Named[Take]("shop.Take.v1"))
}

// clerk is a singleton: there is one in the cluster.
type clerk struct{ last int }

// Receive numbers the orders.
func (c *clerk) Receive(ctx *actor.Context, m Next) {
	c.last++
	actor.Reply(ctx, m, c.last)
}

// article is an entity: there is one for each name.
type article struct {
	name string
	left int
}

// Receive takes pieces from the stock, and announces when it runs low.
func (a *article) Receive(ctx *actor.Context, m Take) {
	a.left -= m.N
	actor.Reply(ctx, m, a.left)
	if a.left%3 == 0 {
		_ = offers.Publish(ctx.System(), fmt.Sprintf("only %d %s left!", a.left, a.name)) // there may be no subscriber
	}
}

// serve runs a node of the shop. The first one has the stock and the clerk; all nodes have a gateway.
func serve(flags node.Flags) {
	runner, err := flags.Runner()
	if err != nil {
		log.Fatal(err)
	}
	if flags.Seeds == "" {
		runner.Cluster.Roles = []string{"store"}
	}
	var gate *gateway.Gateway
	runner.Prepare = register
	runner.Open = func(_ context.Context, cl *cluster.Cluster) (err error) {
		gate, err = open(cl)
		return err
	}
	runner.Up = func(_ context.Context, cl *cluster.Cluster) error {
		fmt.Println("node at", cl.Self().Addr)
		fmt.Println("clients at", gate.Addr())
		return nil
	}
	node.Main(runner)
}

// open starts this node's part of the shop, and a gateway that lets clients reach it.
func open(cl *cluster.Cluster) (*gateway.Gateway, error) {
	if err := receptionist.Start(cl); err != nil { // topics reach all nodes
		return nil, err
	}
	articles, err := sharding.Start(cl, sharding.Config[Take]{
		Name: "article", Role: "store", New: func(e *sharding.Entity) actor.Receiver[Take] { return &article{e.ID(), 1000} },
	})
	if err != nil {
		return nil, err
	}
	one, err := singleton.Start(cl, singleton.Config[Next]{Name: "clerk", Role: "store", New: func() actor.Receiver[Next] { return &clerk{} }})
	if err != nil {
		return nil, err
	}
	return gateway.Start(cl.System(), gateway.Config{
		Listen: "127.0.0.1:0",
		Allow:  []gateway.Target{gateway.Entities(articles), gateway.Singleton("clerk", one), gateway.Subscribe(offers)},
	})
}
