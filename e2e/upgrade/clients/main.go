// Command clients is the program with which a test connects the clients and gateways of the newest
// release to those of the working tree. The test builds this file with both, so it may use only the API
// of the release.
//
//	clients node NAME LISTEN SEED GATEWAY
//	clients client GATEWAY
//
// Both forms read commands from their standard input, and print their events and results.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/client"
	"github.com/troupe-go/troupe/client/gateway"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/cluster/downing"
	"github.com/troupe-go/troupe/pubsub"
	"github.com/troupe-go/troupe/receptionist"
)

const (
	news     = pubsub.Topic[string]("news")
	lines    = 1000 // tells in one import
	patience = 2 * time.Minute
)

func main() {
	sys := must(actor.NewSystem("clients", actor.Config{}))
	var commands map[string]func(context.Context) error
	args := os.Args[2:]
	if os.Args[1] == "node" {
		commands = startNode(sys, args[0], args[1], args[2], args[3])
	} else {
		commands = startClient(sys, args[0])
	}
	fmt.Println("started")
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		check(commands[input.Text()](ctx))
		cancel()
		fmt.Println("done", input.Text())
	}
}

// startNode starts a node whose gateway takes one client. Nobody downs a node, so a dead one stays
// unreachable.
func startNode(sys *actor.System, name, listen, seed, gate string) map[string]func(context.Context) error {
	node := must(cluster.Open(sys, cluster.Config{Listen: listen, Seeds: []string{seed}, Downing: downing.Off{}}))
	check(receptionist.Start(node))
	inOrder := 0
	must(sys.Spawn("archive", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) {
			switch ctx.Message() {
			case inOrder:
				inOrder++
			case "count":
				ctx.Reply(fmt.Sprint(name, " has ", inOrder))
				inOrder = 0
			}
		})
	}, actor.Mailbox{Max: 10, Overflow: actor.BlockSender, Wait: patience}))
	g := must(gateway.Start(sys, gateway.Config{Listen: gate, Advertise: gate, ClientsMax: 1, Allow: []gateway.Target{
		gateway.Actor("/user/archive"), gateway.Publish(news), gateway.Subscribe(news),
	}}))
	return map[string]func(context.Context) error{
		"close": g.Close,
		"await an unreachable node": func(ctx context.Context) error {
			for len(node.State().Unreachable()) == 0 && ctx.Err() == nil {
				time.Sleep(50 * time.Millisecond)
			}
			return ctx.Err()
		},
	}
}

func startClient(sys *actor.System, gate string) map[string]func(context.Context) error {
	printer := must(sys.Spawn("printer", func() actor.Actor {
		return actor.Func(func(ctx *actor.Context) { fmt.Printf("%T %v\n", ctx.Message(), ctx.Message()) })
	}))
	check(errors.Join(actor.Subscribe[client.Connected](sys, printer), actor.Subscribe[client.Refused](sys, printer),
		actor.Subscribe[client.ContactsChanged](sys, printer)))
	// The long timeout keeps a pause of a busy machine from causing a failover.
	c := must(client.Start(sys, client.Config{Contacts: []string{gate}, Timeout: 20 * time.Second}))
	check(client.Subscribe(c, news, actor.Narrow[string](printer)))
	archive := client.Actor[any](c, "/user/archive")
	return map[string]func(context.Context) error{
		"close":   c.Close,
		"publish": func(context.Context) error { return client.Topic(c, news).TryTell(fmt.Sprint("news of ", os.Getpid())) },
		"import": func(ctx context.Context) error {
			for i := range lines {
				archive.Tell(i)
			}
			answer, err := actor.AskAs[string](ctx, archive, any("count"))
			fmt.Println("imported:", answer)
			return err
		},
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
