package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe-go/troupe"
	"github.com/troupe-go/troupe/actor"
	"github.com/troupe-go/troupe/benchmarks/internal/compare"
	"github.com/troupe-go/troupe/persistence"
	"github.com/troupe-go/troupe/persistence/postgres"
	"github.com/troupe-go/troupe/sharding"
)

const (
	entities = 1000
	callers  = 256
)

type (
	tick struct{ N int }
	note struct {
		N    int
		Text string
	}
	count struct {
		actor.Returns[total]
		N int
	}
	total   struct{ N int }
	ball    struct{ Left int }
	deposit struct {
		actor.Returns[total]
		Amount int
		Text   string
	}
	deposited struct {
		Amount int
		Text   string
	}
)

type counter struct{ told int }

func (c *counter) Receive(ctx *actor.Context, msg any) {
	if request, ok := msg.(count); ok {
		actor.Reply(ctx, request, total{c.told})
	} else {
		c.told++
	}
}

func newCounter() actor.Receiver[any] { return &counter{} }

type account struct {
	persistence.Effects[int, deposited]
}

func (a account) Decide(_ int, d deposit) persistence.Effect[int, deposited] {
	return persistence.ReplyWith(a.Persist(deposited{d.Amount, d.Text}), d, func(balance int) total { return total{balance} })
}

func (account) Evolve(balance int, e deposited) int { return balance + e.Amount }

// node is a process of the contender Troupe.
type node struct {
	*troupe.Node
	counter  actor.Ref[any]
	counters *troupe.Entities[any]
	accounts *troupe.Entities[deposit]
}

func runTroupe(args []string) error {
	var role, id, where string
	var operations, warmUp int
	if _, err := fmt.Sscan(strings.Join(args, " "), &role, &id, &where, &operations, &warmUp); err != nil {
		return fmt.Errorf("this program takes flags only, not %q", args)
	}
	return withNode(workload{id: id}, role, where, func(n *node) error {
		if role == "host" {
			compare.Serve(n.Cluster().Self().Addr)
			return nil
		}
		seconds, err := measure(n.operations(id, where), operations, time.Duration(warmUp)*time.Millisecond)
		return errors.Join(err, compare.Report(compare.Figures{"": seconds}))
	})
}

// withNode runs a node with default settings for as long as use runs.
func withNode(w workload, role, where string, use func(*node) error) error {
	args := []string{"-listen", "127.0.0.1:0", "-log", "error", "-http", "none", "-management", "none", "-roles", role}
	switch {
	case role == "host" && w.isStored():
		args = append(args, "-data", where)
	case role == "host" || w.isLocal():
		args = append(args, "-data", "none")
	default:
		args = append(args, "-data", "none", "-seeds", where)
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	up, ended := make(chan *node, 1), make(chan error, 1)
	go func() {
		options := troupe.Options{Drivers: []persistence.Driver{postgres.Driver{}}, Args: args}
		ended <- troupe.Run(ctx, "bench", options, func(started *troupe.Node) error {
			n := &node{Node: started}
			return errors.Join(n.declare(w), n.OnUp(func(context.Context) error { up <- n; return nil }))
		})
	}()
	select {
	case err := <-ended:
		return err
	case n := <-up:
		err := use(n)
		stop()
		return errors.Join(err, <-ended)
	}
}

func (n *node) declare(w workload) error {
	err := n.Register(troupe.Named[note]("note"), troupe.Named[count]("count"), troupe.Named[total]("total"),
		troupe.Named[deposit]("deposit"), troupe.Named[deposited]("deposited"))
	switch {
	case err != nil:
	case w.isStored():
		config := troupe.EntityConfig[int, deposit]{Sharding: sharding.Config[deposit]{Role: "host"}}
		n.accounts, err = troupe.EventSourced(n.Node, "account", account{}, config)
	case w.id == "C2":
		create := func(*troupe.Entity) actor.Receiver[any] { return newCounter() }
		n.counters, err = troupe.Sharded(n.Node, "counter", create, sharding.Config[any]{Role: "host"})
	default:
		n.counter, err = actor.SpawnTyped(n.System(), "counter", newCounter)
	}
	return err
}

// measure warms up, and returns the seconds for one of n operations.
func measure(operations func(n int) error, n int, warmUp time.Duration) (seconds float64, err error) {
	for begun, warm := time.Now(), false; !warm; warm = time.Since(begun) >= warmUp {
		if err := operations(max(n/10, entities)); err != nil {
			return 0, err
		}
	}
	begun := time.Now()
	err = operations(n)
	return time.Since(begun).Seconds() / float64(n), err
}

// operations returns a function that does a number of a workload's operations.
func (n *node) operations(id, host string) func(int) error {
	switch id {
	case "L1":
		return n.tells(n.counter.PID(), func(i int) any { return tick{i} })
	case "R1":
		text := strings.Repeat("x", 16)
		return n.tells(n.System().RefAt(host, "/user/counter"), func(i int) any { return note{i, text} })
	case "L4":
		return n.pingPong
	case "L5":
		return calls(1, func(i int) (total, error) { return actor.Ask(limited(), n.counter, count{N: i}) })
	case "C2":
		return calls(1, func(i int) (total, error) {
			return actor.Ask(limited(), n.counters.Ref("e"+strconv.Itoa(i%entities)), count{N: i})
		})
	}
	var started atomic.Int64
	memo := strings.Repeat("x", 100)
	return calls(callers, func(i int) (total, error) {
		i %= entities
		if id == "Pc" {
			i = int(started.Add(1))
		}
		return actor.Ask(limited(), n.accounts.Ref("e"+strconv.Itoa(i)), deposit{Amount: 1, Text: memo})
	})
}

// limited returns the context of one ask.
func limited() context.Context { return actor.WithAskTimeout(context.Background(), time.Minute) }

func calls(callers int, call func(i int) (total, error)) func(int) error {
	return func(n int) error {
		_, err := compare.Each(n, callers, func(i int) error {
			_, err := call(i)
			return err
		})
		return err
	}
}

func (n *node) spawn(receive actor.Func) (actor.PID, error) {
	return n.System().Spawn("", func() actor.Actor { return receive })
}

// tells lets an actor tell the counter, and checks that everything has arrived.
func (n *node) tells(counter actor.PID, message func(i int) any) func(int) error {
	sender, spawnErr := n.spawn(func(ctx *actor.Context) {
		for i := range ctx.Message().(count).N {
			ctx.Tell(counter, message(i))
		}
		ctx.Forward(counter)
	})
	told := 0
	return func(operations int) error {
		got, err := actor.Ask(limited(), sender, count{N: operations})
		told += operations
		if err == nil && got.N != told {
			err = fmt.Errorf("%d of %d messages have arrived", got.N, told)
		}
		return errors.Join(spawnErr, err)
	}
}

func (n *node) pingPong(rounds int) error {
	done := make(chan struct{})
	pong, err := n.spawn(func(ctx *actor.Context) { ctx.Reply(ctx.Message()) })
	if err != nil {
		return err
	}
	ping, err := n.spawn(func(ctx *actor.Context) {
		if b := ctx.Message().(ball); b.Left == 0 {
			close(done)
		} else {
			ctx.Tell(pong, ball{b.Left - 1})
		}
	})
	if err != nil {
		return err
	}
	ping.Tell(ball{rounds})
	<-done
	return nil
}
