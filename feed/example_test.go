package feed_test

import (
	"context"
	"fmt"
	"strconv"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/feed"
	"github.com/troupe-go/troupe/feed/feedtest"
	"github.com/troupe-go/troupe/sharding"
)

// Wallet is an entity that acknowledges each payment by replying with its new balance.
type Wallet struct {
	balance  int
	balances chan<- int
}

func (w *Wallet) Receive(ctx *actor.Context, amount int) {
	w.balance += amount
	ctx.Reply(w.balance)
	w.balances <- w.balance
}

func Example() {
	topic := feedtest.NewTopic("payments", 4) // in place of a broker
	topic.Append(0, []byte("ada"), []byte("30"))
	topic.Append(0, []byte("ada"), []byte("12"))

	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("bank", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	cl, err := cluster.Start(ctx, sys, cluster.Config{Listen: "127.0.0.1:0"}) // a cluster of one
	if err != nil {
		fmt.Println(err)
		return
	}
	defer cl.Leave(ctx)
	balances := make(chan int, 2)
	wallets, err := sharding.Start(cl, sharding.Config[int]{
		Name: "wallet",
		New:  func(*sharding.Entity) actor.Receiver[int] { return &Wallet{balances: balances} },
	})
	if err != nil {
		fmt.Println(err)
		return
	}

	payments, err := feed.Start(cl, wallets, feed.Config[int]{
		Name: "payments", Source: topic.Source("bank"),
		Decode: func(r *feed.Record) (int, error) { return strconv.Atoi(string(r.Value)) },
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(<-balances, <-balances)
	fmt.Println(payments.Stop(ctx), topic.Committed("bank", 0))
	// Output:
	// 30 42
	// <nil> 2
}
