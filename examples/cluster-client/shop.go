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

// Take removes N pieces from an article's stock. The reply is the number of pieces left.
type Take struct {
	actor.MessageOf[Take]
	actor.Returns[int]
	N int
}

// offers is a topic that all clients subscribe to.
const offers = pubsub.Topic[string]("offers")

// register assigns wire names to the messages that clients send to the shop.
func register(sys *actor.System) error {
	return codec.RegisterAll(sys.Registry(), codec.Named[Next]("shop.Next.v1"), codec.Named[Take]("shop.Take.v1"))
}

// clerk is the singleton that assigns order numbers.
type clerk struct{ last int }

// Receive numbers the orders.
func (c *clerk) Receive(ctx *actor.Context, m Next) {
	c.last++
	actor.Reply(ctx, m, c.last)
}

// article is the entity that holds the stock of one article.
type article struct {
	name string
	left int
}

// Receive removes pieces from the stock, and publishes an offer whenever the remaining stock is a
// multiple of three.
func (a *article) Receive(ctx *actor.Context, m Take) {
	a.left -= m.N
	actor.Reply(ctx, m, a.left)
	if a.left%3 == 0 {
		_ = offers.Publish(ctx.System(), fmt.Sprintf("only %d %s left!", a.left, a.name)) // there may be no subscriber
	}
}

// serve runs a node of the shop. The node that is started without -seeds hosts the articles and the
// clerk. Every node runs a gateway.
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
	if err := receptionist.Start(cl); err != nil { // lets topics reach subscribers on other nodes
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
