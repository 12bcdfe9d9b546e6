package actor_test

import (
	"context"
	"fmt"

	"github.com/troupe-go/troupe/actor"
)

// startPrinter returns a system with an actor that prints its messages, and a function that stops both.
func startPrinter() (*actor.System, actor.PID, func()) {
	sys, err := actor.NewSystem("example", actor.Config{})
	if err != nil {
		panic(err)
	}
	printer, err := sys.Spawn("printer", func() actor.Actor { return actor.Func(func(ctx *actor.Context) { fmt.Println(ctx.Message()) }) })
	if err != nil {
		panic(err)
	}
	return sys, printer, func() {
		printer.Tell(actor.PoisonPill{})
		_ = actor.AwaitTermination(context.Background(), printer)
		_ = sys.Stop(context.Background())
	}
}

func ExampleTellOrRetry() {
	sys, printer, stop := startPrinter()
	defer stop()
	for {
		retry, _ := actor.TellOrRetry(printer, "hello", actor.PID{}, true)
		if retry == nil {
			break
		}
		_ = sys.Wait(context.Background(), retry) // wait until the connection has free capacity
	}
	// Output: hello
}

func ExampleReceipt() {
	_, printer, stop := startPrinter()
	defer stop()
	fmt.Println(actor.Receipt(printer).IsOpen()) // open at once, because the actor is local
	// Output: true
}

func ExampleArrivals() {
	_, printer, stop := startPrinter()
	defer stop()
	fmt.Println(actor.Arrivals(printer)) // 0, because a local actor needs no connection
	// Output: 0
}
