package delivery_test

import (
	"context"
	"fmt"
	"slices"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/delivery"
)

// printer consumes pages from a producer and prints them.
type printer struct{ pages actor.PID }

func (p *printer) PreStart(ctx *actor.Context) error {
	_, err := delivery.Consume[string](ctx, p.pages, delivery.ConsumerConfig{})
	return err
}

func (p *printer) Receive(ctx *actor.Context) {
	if d, ok := ctx.Message().(delivery.Delivery[string]); ok {
		fmt.Println(d.Message)
		d.Confirm()
	}
}

// A goroutine sends messages to an actor, and flow control limits it to the actor's pace. The actor
// could be on another node.
func Example() {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("office", actor.Config{Logger: &quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	ctx := context.Background()
	defer func() { _ = sys.Stop(ctx) }()

	pages, err := delivery.NewProducer[string](sys, "pages", delivery.ProducerConfig{})
	if err != nil {
		fmt.Println(err)
		return
	}
	if _, err := sys.Spawn("printer", func() actor.Actor { return &printer{pages.PID()} }); err != nil {
		fmt.Println(err)
		return
	}
	if err := pages.SendAll(ctx, slices.Values([]string{"a letter", "a bill"})); err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(pages.Close(ctx))
	// Output:
	// a letter
	// a bill
	// <nil>
}
