package ddata_test

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/ddata"
)

// This example replicates a shopping cart that every node can change. The code is the same for any
// number of nodes.
func Example() {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	defer func() { _ = sys.Stop(ctx) }()
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"})
	if err != nil {
		fmt.Println(err)
		return
	}

	data, err := ddata.Start(cl, ddata.Config{})
	if err != nil {
		fmt.Println(err)
		return
	}
	cart, err := ddata.Use[ddata.ORSet[string]](data, "cart/ada")
	if err != nil {
		fmt.Println(err)
		return
	}
	add := func(article string) func(ddata.ORSet[string]) ddata.ORSet[string] {
		return func(s ddata.ORSet[string]) ddata.ORSet[string] { return s.Add(article) }
	}
	if _, err := cart.Update(ctx, ddata.Majority, add("pen")); err != nil {
		fmt.Println(err)
		return
	}
	now, err := cart.Update(ctx, ddata.Local, add("ink"))
	fmt.Println(slices.Collect(now.All()), err)
	// Output: [ink pen] <nil>
}

// Durable keys are stored in a database that the nodes share, so they survive a restart of the
// whole cluster.
func ExampleSQL() {
	var cl *cluster.Cluster // from cluster.Start
	var db *sql.DB          // from sql.Open, with the driver of PostgreSQL or SQLite
	start := func() (*ddata.Data, error) {
		return ddata.Start(cl, ddata.Config{
			Durable: []string{"settings", "cart/"},
			Store:   &ddata.SQL{DB: db},
		})
	}
	_ = start
}

// bid is the highest bid of an auction.
type bid struct {
	Amount int
	Bidder string
}

// Merge implements ddata.Merger. The higher bid wins, and a tie goes to the alphabetically first
// bidder.
func (b bid) Merge(o bid) bid {
	if o.Amount > b.Amount || o.Amount == b.Amount && o.Bidder < b.Bidder {
		return o
	}
	return b
}

// In this auction every node accepts bids. The built-in sets and counters can't keep just the
// highest bid, so the example defines a type with its own Merge method.
func ExampleCustom() {
	ctx, quiet := context.Background(), zerolog.Nop()
	sys, err := actor.NewSystem("auction", actor.Config{Logger: &quiet})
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
	data, err := ddata.Start(cl, ddata.Config{})
	if err != nil {
		fmt.Println(err)
		return
	}

	if err := codec.Register[bid](sys.Registry(), "auction.Bid.v1"); err != nil {
		fmt.Println(err)
		return
	}
	vase, err := ddata.Use[ddata.Custom[bid]](data, "lot/vase")
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, b := range []bid{{50, "ada"}, {80, "bert"}, {70, "carl"}} {
		now, err := vase.Update(ctx, ddata.Majority, func(highest ddata.Custom[bid]) ddata.Custom[bid] {
			return highest.Merge(b)
		})
		fmt.Println(now.Value(), err)
	}
	// Output:
	// {50 ada} <nil>
	// {80 bert} <nil>
	// {80 bert} <nil>
}

// This example keeps a cache in the memory of every node. Pages expire after ten minutes, and the
// oldest are evicted when there are more than 10,000.
func Example_cache() {
	ctx, quiet := context.Background(), zerolog.Nop()
	sys, err := actor.NewSystem("site", actor.Config{Logger: &quiet})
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
	data, err := ddata.Start(cl, ddata.Config{
		Expire: []ddata.Expiry{{Prefix: "page/", After: 10 * time.Minute, KeysMax: 10_000}},
	})
	if err != nil {
		fmt.Println(err)
		return
	}

	home, err := ddata.Use[ddata.LWWRegister[string]](data, "page/home")
	if err != nil {
		fmt.Println(err)
		return
	}
	cached, err := home.Get(ctx, ddata.Local)
	if _, ok := cached.Get(); !ok && err == nil {
		cached, err = home.Update(ctx, ddata.Local, func(p ddata.LWWRegister[string]) ddata.LWWRegister[string] {
			return p.Set("Welcome")
		})
	}
	text, ok := cached.Get()
	fmt.Println(text, ok, err)
	// Output: Welcome true <nil>
}
