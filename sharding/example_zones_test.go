package sharding_test

import (
	"context"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/sharding"
	"github.com/troupe-go/troupe/singleton"
)

type greet struct{ Text string }

// A node in Europe talks to the singleton and to an entity of another zone.
func ExampleSharding_RefIn() {
	ctx := context.Background()
	sys, err := actor.NewSystem("shop", actor.Config{})
	if err != nil {
		return
	}
	cl, err := cluster.Start(ctx, sys, cluster.Config{
		Listen: "10.1.0.1:2551",
		Zone:   "eu",
		Seeds:  []string{"10.1.0.1:2551", "10.1.0.2:2551"}, // seed nodes of this zone
		// Any node of another zone will do, but one with a fixed address is best.
		OtherZones: []string{"10.2.0.1:2551", "10.3.0.1:2551"},
	})
	if err != nil {
		return
	}
	clerk, err := singleton.Proxy[greet](cl, singleton.ProxyConfig{Zone: "us", Name: "clerk"})
	if err != nil {
		return
	}
	clerk.Tell(greet{"hello from Europe"})

	accounts, err := sharding.Start(cl, sharding.Config[greet]{Name: "accounts", ProxyOnly: true})
	if err != nil {
		return
	}
	account := accounts.RefIn("us", "account-7")
	account.Tell(greet{"hello from Europe"})
}
