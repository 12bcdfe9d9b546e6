package gateway_test

import (
	"context"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/sharding"
)

const prices = pubsub.Topic[int]("prices")

// account is an entity that replies to each payment with the total so far.
type account struct{ sum int }

func (a *account) Receive(ctx *actor.Context, amount int) {
	a.sum += amount
	ctx.Reply(a.sum)
}

// This gateway allows clients to send messages to accounts and to subscribe to prices, and nothing
// else.
func Example() {
	quiet := zerolog.Nop()
	ctx := context.Background()
	sys, err := actor.NewSystem("bank", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer func() { _ = sys.Stop(ctx) }()
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		fmt.Println(err)
		return
	}
	accounts, err := sharding.Start(cl, sharding.Config[int]{
		Name: "account", New: func(*sharding.Entity) actor.Receiver[int] { return &account{} },
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	gate, err := gateway.Start(sys, gateway.Config{
		Listen: "127.0.0.1:0",
		Allow:  []gateway.Target{gateway.Entities(accounts), gateway.Subscribe(prices)},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(len(gate.Clients()), "clients")
	// Output: 0 clients
}
