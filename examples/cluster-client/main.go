// Command cluster-client orders from a shop that is a cluster, without being a member of it.
// In the middle, the node that it is connected to is killed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"maps"
	"slices"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/examples/internal/node"
	"github.com/troupe-go/troupe/examples/internal/terminal"
)

func main() {
	flags := node.Flags{Cluster: "shop", Listen: "127.0.0.1:0", Quiet: true}
	flags.Define(flag.CommandLine)
	name := flag.String("name", "", "be a node of the shop; without it, start a shop and be its client")
	flag.Parse()
	if *name != "" {
		serve(flags)
		return
	}
	nodes, err := terminal.Open("store", "door1", "door2")
	if err != nil {
		log.Fatal(err)
	}
	err = order(nodes[1:])
	nodes.Close()
	if err != nil {
		log.Fatal(err)
	}
}

// order orders pens ten times. After the fifth order it kills the door that it came through.
func order(doors terminal.Terminals) error {
	at := map[string]*terminal.Terminal{}
	for _, door := range doors {
		addr, err := door.Line(`clients at (\S+)`)
		if err != nil {
			return err
		}
		at[addr] = door
	}
	connected := make(chan string, 10)
	sys, err := newCustomer(connected)
	if err != nil {
		return err
	}
	ctx := context.Background()
	defer func() { _ = sys.Stop(ctx) }()
	shop, err := client.Start(sys, client.Config{Contacts: slices.Collect(maps.Keys(at))})
	if err != nil {
		return err
	}
	if err := hear(sys, shop); err != nil {
		return err
	}

	clerk := client.Singleton[Next](shop, "clerk")
	pens := client.Entity[Take](shop, "article", "pens")
	for n := 1; n <= 10; n++ {
		err := orderPen(ctx, clerk, pens)
		for errors.Is(err, client.ErrDisconnected) { // the door was gone before the client knew
			err = orderPen(ctx, clerk, pens)
		}
		if err != nil {
			return err
		}
		if n == 5 {
			if err := at[<-connected].Kill(); err != nil {
				return err
			}
		}
	}
	return nil
}

func orderPen(ctx context.Context, clerk actor.Ref[Next], pens actor.Ref[Take]) error {
	began := time.Now()
	number, err := actor.Call(ctx, clerk, Next{})
	if err != nil {
		return err
	}
	left, err := actor.Call(ctx, pens, Take{N: 1})
	if err != nil {
		return err
	}
	fmt.Printf("order %d took %v; %d pens are left\n", number, time.Since(began).Round(time.Microsecond), left)
	return nil
}
