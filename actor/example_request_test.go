package actor_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/troupe-go/troupe/actor"
)

func ExampleWithMetadata() {
	ctx, err := actor.WithMetadata(context.Background(), "tenant", "Acme Inc.")
	fmt.Println(actor.MetadataOf(ctx), err)
	// Output: tenant=Acme%20Inc. <nil>
}

func ExampleMetadataOf() {
	sys, err := actor.NewSystem("shop", actor.Config{})
	if err != nil {
		panic(err)
	}
	defer sys.Stop(context.Background())
	clerk, err := sys.Spawn("clerk", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { ctx.Reply("served " + actor.MetadataOf(ctx).Get("tenant")) })
	})
	if err != nil {
		panic(err)
	}

	ctx, err := actor.WithMetadata(context.Background(), "tenant", "acme")
	if err != nil {
		panic(err)
	}
	fmt.Println(actor.AskAs[string](ctx, clerk, "order"))
	// Output: served acme <nil>
}

// renderer runs one job at a time.
type renderer struct{ job actor.Work }

func (r *renderer) Receive(ctx *actor.Context) {
	if ctx.Message() == "cancel" {
		r.job.Cancel()
		return
	}
	render := func(work context.Context) (string, error) {
		<-work.Done() // a job that takes very long
		return "", context.Cause(work)
	}
	r.job = actor.GoWith(ctx, actor.WorkOptions{FollowCaller: true}, render, func(_ string, err error) {
		ctx.Reply(errors.Is(err, actor.ErrCancelled))
	})
	ctx.Self().Tell("cancel")
}

func ExampleGoWith() {
	sys, err := actor.NewSystem("studio", actor.Config{})
	if err != nil {
		panic(err)
	}
	defer sys.Stop(context.Background())
	pid, err := sys.Spawn("renderer", actor.Of[renderer])
	if err != nil {
		panic(err)
	}

	cancelled, err := actor.AskAs[bool](context.Background(), pid, "render")
	fmt.Println("cancelled:", cancelled, err)
	// Output: cancelled: true <nil>
}
