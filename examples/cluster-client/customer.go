package main

import (
	"fmt"
	"log/slog"
	"os"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
)

// newCustomer returns the customer's actor system, which isn't a member of the cluster. It prints
// the address of each gateway that the client connects to.
func newCustomer() (*actor.System, error) {
	logger := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	sys, err := actor.NewSystem("customer", actor.Config{Logger: logger})
	if err != nil {
		return nil, err
	}
	if err := register(sys); err != nil {
		return nil, err
	}
	who, err := sys.Spawn("guide", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			if e, ok := ctx.Message().(client.Connected); ok {
				fmt.Println("connected to", e.Addr)
			}
		})
	})
	if err != nil {
		return nil, err
	}
	return sys, actor.Subscribe[client.Connected](sys, who)
}

// reader prints offers.
type reader struct{}

// Receive prints an offer that was published in the cluster.
func (reader) Receive(_ *actor.Context, offer string) { fmt.Println("offer:", offer) }

// subscribe connects an actor of this process to a topic of the cluster.
func subscribe(sys *actor.System, shop *client.Client) error {
	ref, err := actor.SpawnTyped(sys, "reader", func() actor.Receiver[string] { return reader{} })
	if err != nil {
		return err
	}
	return client.Subscribe(shop, offers, ref)
}
