package config_test

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/config"
	"github.com/troupe-go/troupe/sharding"
)

// settings are all settings of the program.
type settings struct {
	config.Config
	Shop struct{ OrdersMax int }
}

type placeOrder struct{ Item string }

func Example() {
	var s settings
	if err := config.Load("testdata/shop.yaml", &s); err != nil {
		fmt.Println(err)
		return
	}
	s.Cluster.AppVersion = "1.4.2"
	if err := run(context.Background(), s); err != nil {
		fmt.Println(err)
	}
	// Output:
	// shop 1.4.2 is a ledger and takes 1000 orders
	// orders have 256 shards
}

func run(ctx context.Context, s settings) error {
	sys, err := actor.NewSystem("shop", s.System)
	if err != nil {
		return err
	}
	node, err := cluster.Start(ctx, sys, s.Cluster)
	if err != nil {
		return err
	}
	fmt.Printf("shop %s is a %s and takes %d orders\n", node.Config().AppVersion, node.Config().Roles[0], s.Shop.OrdersMax)
	orders := config.Entities(sharding.Config[placeOrder]{Name: "order", ProxyOnly: true}, s.Config)
	fmt.Println("orders have", orders.Shards, "shards")
	return node.Leave(ctx)
}
