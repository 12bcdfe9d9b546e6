// Command cluster-client shows a client that uses a cluster without joining it. With -contacts, the
// program is a customer that orders pens. Otherwise it is a node of the shop's cluster.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/examples/internal/node"
)

func main() {
	flags := node.Flags{Cluster: "shop", Listen: "127.0.0.1:0", Quiet: true}
	flags.Define(flag.CommandLine)
	contacts := flag.String("contacts", "", "be a client of the gateways at these addresses, with commas")
	every := flag.Duration("every", time.Second, "time between two orders of the client")
	flag.Parse()
	if *contacts == "" {
		serve(flags)
	} else {
		log.Fatal(order(strings.Split(*contacts, ","), *every))
	}
}

// order orders pens until the process ends. It returns only if the client can't start.
func order(contacts []string, every time.Duration) error {
	sys, err := newCustomer()
	if err != nil {
		return err
	}
	shop, err := client.Start(sys, client.Config{Contacts: contacts})
	if err != nil {
		return err
	}
	if err := subscribe(sys, shop); err != nil {
		return err
	}
	clerk := client.Singleton[Next](shop, "clerk")
	pens := client.Entity[Take](shop, "article", "pens")
	for ; ; time.Sleep(every) {
		if err := orderPen(context.Background(), clerk, pens); err != nil {
			fmt.Println("failed:", err) // after client.ErrDisconnected, the order may have been handled
		}
	}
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
