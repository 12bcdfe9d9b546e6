package pubsub_test

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/pubsub"
)

// Price is what something costs, in cents.
type Price struct {
	Item  string
	Cents int
}

// board shows prices.
type board struct{ shown chan Price }

func (b *board) Receive(_ *actor.Context, p Price) { b.shown <- p }

func Example() {
	sys, _ := actor.NewSystem("shop", actor.Config{})
	defer sys.Stop(context.Background())
	shown := make(chan Price)

	const prices = pubsub.Topic[Price]("prices")
	window, _ := actor.SpawnTyped(sys, "window", func() actor.Receiver[Price] { return &board{shown} })
	prices.Subscribe(sys, window)
	prices.Publish(sys, Price{"tea", 300})

	fmt.Println(<-shown)
	// Output: {tea 300}
}

// Two printers subscribe as a group, so each message goes to only one of them. Ordinary subscribers
// still receive every message.
func ExampleTopic_SubscribeGroup() {
	sys, _ := actor.NewSystem("shop", actor.Config{})
	defer sys.Stop(context.Background())
	shown := make(chan Price, 3)
	newBoard := func() actor.Receiver[Price] { return &board{shown} }

	const prices = pubsub.Topic[Price]("prices")
	for range 2 {
		printer, _ := actor.SpawnTyped(sys, "", newBoard)
		prices.SubscribeGroup(sys, "labels", printer)
	}
	window, _ := actor.SpawnTyped(sys, "window", newBoard)
	prices.Subscribe(sys, window)
	prices.Publish(sys, Price{"tea", 300}) // to the window and one of the printers

	fmt.Println(<-shown, <-shown)
	count, err := prices.Count(context.Background(), sys)
	fmt.Println(count.Subscribers, err)
	// Output:
	// {tea 300} {tea 300}
	// 3 <nil>
}

// A handler for server-sent events subscribes before it sends the current state, so that it misses
// no change in between.
func ExampleTopic_Stream() {
	sys, _ := actor.NewSystem("shop", actor.Config{})
	defer sys.Stop(context.Background())
	ctx := context.Background() // in an HTTP handler, use the request's context

	const prices = pubsub.Topic[Price]("prices")
	stream, err := prices.Stream(ctx, sys, pubsub.StreamConfig{})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer stream.Close()
	fmt.Println("the current prices") // every later change is in the stream

	prices.Publish(sys, Price{"tea", 300})
	for price, err := range stream.All() {
		if err != nil {
			return // the client reconnects, and gets the current prices again
		}
		fmt.Println(price)
		break
	}
	// Output:
	// the current prices
	// {tea 300}
}
