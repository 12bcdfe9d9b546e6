package handoff_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/rs/zerolog"

	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/cluster"
	"github.com/troupe-go/troupe/codec"
	"github.com/troupe-go/troupe/handoff"
	"github.com/troupe-go/troupe/singleton"
	"github.com/troupe-go/troupe/testkit/memnet"
)

// Visit counts a visit of a page, and returns the number of its visits.
type Visit struct {
	actor.Returns[int]
	Page string
}

type Counts struct{ ByPage map[string]int }

type Counter struct{ counts Counts }

// WarmState makes the counts move with the actor.
func (c *Counter) WarmState() handoff.State { return handoff.Of(&c.counts) }

func NewCounter() actor.Receiver[Visit] { return &Counter{Counts{ByPage: map[string]int{}}} }

func (c *Counter) Receive(ctx *actor.Context, v Visit) {
	c.counts.ByPage[v.Page]++
	actor.Reply(ctx, v, c.counts.ByPage[v.Page])
}

// startNode starts a node with the singleton.
func startNode(ctx context.Context, network *memnet.Network, addr string) (cl *cluster.Cluster, counter actor.Ref[Visit], err error) {
	quiet := zerolog.Nop()
	sys, err := actor.NewSystem("site", actor.Config{Logger: &quiet, Registry: codec.NewRegistry()})
	if err != nil {
		return nil, counter, err
	}
	err = errors.Join(
		codec.Register[Visit](sys.Registry(), "site.Visit.v1"),
		codec.Register[Counts](sys.Registry(), "site.Counts.v1"),
	)
	if err != nil {
		return nil, counter, err
	}
	cfg := cluster.Config{Listen: addr, Advertise: addr, Seeds: []string{"a:1"}}
	cfg.Remote.Transport = network.Node(addr)
	if cl, err = cluster.Start(ctx, sys, cfg); err != nil {
		return nil, counter, err
	}
	counter, err = singleton.Start(cl, singleton.Config[Visit]{Name: "counter", New: NewCounter})
	return cl, counter, err
}

func Example() {
	ctx, network := context.Background(), memnet.New()
	first, _, err := startNode(ctx, network, "a:1")
	if err != nil {
		fmt.Println(err)
		return
	}
	second, counter, err := startNode(ctx, network, "b:1")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer second.Leave(ctx)

	fmt.Println(actor.Ask(ctx, counter, Visit{Page: "/"}))
	fmt.Println(first.Leave(ctx)) // the singleton moves to the second node
	fmt.Println(actor.Ask(ctx, counter, Visit{Page: "/"}))
	// Output:
	// 1 <nil>
	// <nil>
	// 2 <nil>
}
