package audit_test

import (
	"context"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster/membership"
	"github.com/troupe-go/troupe/internal/clustered/audit"
)

// An actor subscribes to ClaimedTwice in order to learn that a singleton or shard runs on two nodes.
// The example publishes a fake event.
func Example() {
	log := zerolog.Nop()
	sys, err := actor.NewSystem("shop", actor.Config{Logger: &log})
	if err != nil {
		panic(err)
	}
	called := make(chan struct{})
	pager, err := sys.Spawn("pager", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			fmt.Println(ctx.Message())
			close(called)
		})
	})
	if err != nil {
		panic(err)
	}
	if err := actor.Subscribe[audit.ClaimedTwice](sys, pager); err != nil {
		panic(err)
	}
	sys.Publish(audit.ClaimedTwice{
		What: "sharding cart", Shard: 7,
		Older: audit.Owner{Node: membership.Node{Addr: "a:1", UID: 1}, Epoch: actor.Epoch{Cluster: 9, Node: 1, Count: 4}},
		Newer: audit.Owner{Node: membership.Node{Addr: "b:1", UID: 2}, Epoch: actor.Epoch{Cluster: 9, Node: 2, Count: 1}},
	})
	<-called
	if err := sys.Stop(context.Background()); err != nil {
		panic(err)
	}
	// Output: sharding cart, shard 7, runs on two nodes: a:1#1 with epoch 9.1.4, and b:1#2 with epoch 9.2.1
}
