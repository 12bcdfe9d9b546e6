package client_test

import (
	"context"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
)

// greeter answers a name with a greeting.
type greeter struct{}

func (greeter) Receive(ctx *actor.Context, name string) { ctx.Reply("hello, " + name) }

// A client, which is not a cluster member, asks an actor in the cluster. To keep the example short,
// both run in one process, and a single actor system represents the cluster.
func Example() {
	quiet := zerolog.Nop()
	ctx := context.Background()
	inside, err := actor.NewSystem("shop", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = inside.Stop(ctx) }()
	if _, err := actor.SpawnTyped(inside, "greeter", func() actor.Receiver[string] { return greeter{} }); err != nil {
		fmt.Println(err)
		return
	}
	// On each node of the cluster:
	gate, err := gateway.Start(inside, gateway.Config{
		Listen: "127.0.0.1:0",
		Allow:  []gateway.Target{gateway.Actor("/user/greeter")},
	})
	if err != nil {
		fmt.Println(err)
		return
	}

	// In the client process:
	outside, err := actor.NewSystem("phone", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = outside.Stop(ctx) }()
	shop, err := client.Start(outside, client.Config{Contacts: []string{gate.Addr()}})
	if err != nil {
		fmt.Println(err)
		return
	}
	answer, err := actor.AskAs[string](ctx, client.Actor[string](shop, "/user/greeter"), "Ada")
	fmt.Println(answer, err)
	_, err = actor.AskAs[string](ctx, client.Actor[string](shop, "/user/safe"), "open")
	fmt.Println("the safe stays closed:", err != nil)
	// Output:
	// hello, Ada <nil>
	// the safe stays closed: true
}
